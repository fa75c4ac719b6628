import { readFileSync } from "node:fs";
import { connect } from "@ringtide/client";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { faultyMeter } from "@ringtide/testkit/sql-model/held/faulty-meter";
import { expect, it, onTestFinished } from "vitest";
import { NO_TIMEOUTS, rpcAddresses } from "../../support/cluster.ts";
import { runScript, temporaryDirectory } from "../../support/scripts.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

it("three nodes find the true consumption of faulty meters, and list as many readings as they count", async () => {
  const session = await connect({ addresses: rpcAddresses(await sharedCluster()), ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  const dice = new Dice(1);
  let truth = 0;
  for (let number = 0; number < 9; number++) {
    const readings = faultyMeter(dice, { start: number, interval: 60_000, readings: 1000 });
    truth += readings.at(-1)?.truth ?? 0;
    await session.insert({
      device: `root.faulty.m${number}`,
      times: readings.map(({ time }) => time),
      columns: [{ name: "kwh", type: "DOUBLE", values: readings.map(({ value }) => value) }],
    });
  }
  const ask = async (item: string, clauses: string) => {
    const result = await session.execute(`SELECT ${item} FROM root.faulty.* ${clauses}`);
    const sum = (await result.toArray()).reduce((total, { values }) => total + Number(values.at(-1)), 0);
    return { sum, notes: result.notes.join() };
  };

  const whole = await ask("consumption(kwh)", "GROUP BY LEVEL = 1");
  expect(Math.abs(whole.sum / truth - 1)).toBeLessThan(0.01);
  const earlier = await ask("consumption(kwh)", "GROUP BY ([0, 30000000), 7m) ALIGN BY DEVICE");
  const later = await ask("consumption(kwh)", "WHERE time >= 30000000 AND time < 60000000 GROUP BY hour(time), device");
  expect(earlier.sum + later.sum).toBeCloseTo(whole.sum, 5);
  const listed = await ask("count(meter_defect(kwh))", "ALIGN BY DEVICE");
  expect(whole.notes).toContain(`consumption ignored ${listed.sum} readings`);
});

it("a meter in a retention policy keeps its consumption through widening and undone deletions, and is exported", async () => {
  const cluster = await sharedCluster();
  const addresses = rpcAddresses(cluster);
  const session = await connect({ addresses, ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  const post = async (path: string, body: string | URLSearchParams): Promise<void> => {
    const response = await fetch(`http://${cluster.nodes[0]?.http}/${path}`, { method: "POST", body });
    expect([response.ok, await response.text()]).toEqual([true, expect.not.stringContaining("error")]);
  };
  const now = Date.now();
  const write = (hoursAgo: number, value: string): Promise<void> =>
    post("write?db=billing&precision=ms", `meter,flat=1 kwh=${value} ${now - hoursAgo * 3_600_000}`);
  const ask = async (sql: string) => {
    const result = await session.execute(sql);
    return { values: (await result.toArray()).map(({ values }) => values.at(-1)), notes: result.notes.join() };
  };
  const undo = async (): Promise<void> => {
    const deletions = await (await session.execute("SHOW DELETIONS")).toArray();
    const own = deletions.filter(({ values }) => values.join().includes("billing"));
    await ask(`UNDO DELETION ${Math.max(...own.map(({ values }) => Number(values[0])))}`);
  };
  const select = `SELECT consumption(kwh) FROM root.billing/raw.** WHERE time >= ${now - 6 * 3_600_000} ALIGN BY TAGS(flat)`;

  await post("query", new URLSearchParams({ q: "CREATE DATABASE billing WITH DURATION 1d NAME raw" }));
  await write(8, "8000i");
  await write(4, "8040i");
  await write(3, "0i");
  await session.execute("FLUSH");
  await write(2, "8060.5");
  const whole = await ask(select);
  expect(whole).toEqual({ values: [40.5], notes: expect.stringMatching(/^consumption ignored 1 reading/) });
  expect((await ask(whole.notes.split("write: ")[1] ?? "")).values).toEqual(["dip"]);

  await ask(`DELETE FROM root.billing/raw.**.kwh WHERE time = ${now - 3 * 3_600_000}`);
  expect(await ask(select)).toEqual({ values: [40.5], notes: "" });
  await undo();
  expect(await ask(select)).toEqual(whole);

  await post("query", new URLSearchParams({ q: "ALTER RETENTION POLICY raw ON billing DURATION 7h" }));
  await expect.poll(() => ask(select)).toEqual({ values: [20.5], notes: expect.stringContaining("have expired") });
  await undo();
  expect(await ask(select)).toEqual(whole);

  const directory = temporaryDirectory();
  const { err } = await runScript("export-csv.sh", ["-h", addresses.join(), "-td", directory, "-q", select]);
  expect(err).toContain("note: consumption ignored 1 reading");
  expect(readFileSync(`${directory}/dump0.csv`, "utf8")).toContain(",40.5\n");
});
