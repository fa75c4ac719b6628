import { rawTabletFromArrays, sql, tabletFromArrays, type WriteFailure } from "@ringtide/client";
import { expect, it } from "vitest";
import type { LocalCluster } from "../../support/local-cluster.ts";

export function clientScenarios(cluster: LocalCluster): void {
  it("a subscription delivers existing, late and deleted rows, and continues on another node", async () => {
    const db = await cluster.connect();
    await db.run("INSERT INTO root.subscribed.d(time, v) VALUES (1000000, 1.5)");
    await db.run("CREATE SUBSCRIPTION smoke ON root.subscribed.** FROM START");
    const { value: first } = await db.session.subscribe("smoke").next();
    expect(first?.changes).toMatchObject([{ kind: "rows", rows: [{ time: 1_000_000, values: [1.5] }] }]);
    await db.run("INSERT INTO root.subscribed.d(time, v) VALUES (1, 0.5)");
    await db.run("DELETE FROM root.subscribed.d.v WHERE time = 1000000");
    const response = await fetch(`http://${cluster.node(3).http}/subscriptions/smoke/next?ack=${first?.token}`, {
      method: "POST",
    });
    expect(await response.json()).toMatchObject({
      changes: [
        { kind: "delete", devices: ["root.subscribed.d"], from: "1000000", to: "1000000" },
        { kind: "rows", rows: [["root.subscribed.d", "1", 0.5]] },
      ],
    });
    await db.run("DROP SUBSCRIPTION smoke");
  });

  it("writes tablets of every type, and reads them from memory and from files", async () => {
    const db = await cluster.connect();
    const columns = [
      { name: "b", type: "BOOLEAN", values: [true, null, false] },
      { name: "i", type: "INT32", values: [-(2 ** 31), 2 ** 31 - 1, null] },
      { name: "l", type: "INT64", values: [null, -(2n ** 63n), 2n ** 63n - 1n] },
      { name: "f", type: "FLOAT", values: [1.5, -0, Number.NaN] },
      { name: "d", type: "DOUBLE", values: [0.1, Number.MAX_VALUE, Number.NEGATIVE_INFINITY] },
      { name: "t", type: "TEXT", values: ["", "温度 😀", null] },
      { name: "s", type: "STRING", values: ["a", null, "b"] },
      { name: "day", type: "DATE", values: ["2024-02-29", "9999-12-31", null] },
      { name: "at", type: "TIMESTAMP", values: [-1n, null, 1_775_210_400_123n] },
      { name: "raw", type: "BLOB", values: [Uint8Array.of(0, 0xff), null, Uint8Array.of(7)] },
    ] as const;
    const times = [-5, 0, 1_700_000_000_000];
    const tablets = [
      tabletFromArrays({ device: "root.tablets.encoded", times, columns }),
      rawTabletFromArrays({ device: "root.tablets.raw", times, columns }),
    ];
    for (const tablet of tablets) expect(await db.session.insert(tablet)).toMatchObject({ affected: 3 });

    const written = times.map((time, row) => [time, ...columns.map(({ values }) => values[row])]);
    const select = (device: string) => db.rows(`SELECT ${columns.map(({ name }) => name).join()} FROM ${device}`);
    const readBoth = () => Promise.all([select("root.tablets.encoded"), select("root.tablets.raw")]);
    expect(await readBoth()).toEqual([written, written]);
    await db.run("FLUSH");
    expect(await readBoth()).toEqual([written, written]);
    expect(await db.series("root.tablets.raw")).toEqual(
      columns.map(({ name, type }) => `root.tablets.raw.${name} ${type}`).sort(),
    );
  });

  it("writes row by row, and reports only the row with the wrong type", async () => {
    const db = await cluster.connect();
    const failures: WriteFailure[] = [];
    const writer = db.session.writer({ types: { n: "INT32" }, onFailure: (failure) => void failures.push(failure) });
    for (let time = 0; time < 600; time++) await writer.write(`root.writer.d${time % 3}`, time, { n: time });
    await writer.write("root.writer.d0", 0, { n: 1000 });
    await writer.write("root.writer.d1", 1, { n: 1.5 });
    await writer.close();
    expect(failures).toMatchObject([{ outcome: "failed", rows: [{ device: "root.writer.d1", values: { n: 1.5 } }] }]);
    expect(await db.rows("SELECT count(n), sum(n) FROM root.writer.* ALIGN BY DEVICE")).toEqual([
      ["root.writer.d0", 200n, 60_700],
      ["root.writer.d1", 200n, 59_900],
      ["root.writer.d2", 200n, 60_100],
    ]);
  });

  it("passes parameters as values, and returns rows by name", async () => {
    const { session } = await cluster.connect();
    const [time, note] = [new Date("2026-01-01T08:00:00Z"), "it's; -- text"];
    await session.execute(sql`INSERT INTO root.parameters.d(time, note) VALUES (${time}, ${note})`);
    const result = await session.execute(sql`SELECT note FROM root.parameters.d WHERE note = ${note}`);
    expect(await result.objects({ dates: true }).toArray()).toEqual([{ time, note }]);
  });

  it("reads a write at every node and consistency level", async () => {
    await (await cluster.connect()).run("INSERT INTO root.levels.d(time, s) VALUES (1, 7)");
    for (const address of cluster.addresses) {
      const { session } = await cluster.connect({ addresses: [address] });
      const read = async (consistency: "strong" | "mid" | "weak") => {
        const result = await session.execute("SELECT * FROM root.levels.d", { consistency });
        return [(await result.toArray()).map(({ values }) => values), result.served];
      };
      expect(await read("strong")).toEqual([[[7]], "leader"]);
      await expect.poll(() => read("mid")).toEqual([[[7]], "leader"]);
      await expect.poll(() => read("weak")).toEqual([[[7]], "local"]);
    }
  });

  it("reports each error with its code, and writes no row of a rejected statement", async () => {
    const db = await cluster.connect();
    await db.run("CREATE TIMESERIES root.refusals.d.n INT32");
    for (const [statement, code] of [
      ["SELECT n FORM root.refusals.d", "SQL_SYNTAX"],
      ["SELECT missing FROM root.refusals.d", "PATH_NOT_FOUND"],
      ["CREATE TIMESERIES root.refusals.d.n DOUBLE", "SERIES_EXISTS"],
      ["INSERT INTO root.refusals.d(time, n) VALUES (1, 1), (2, 'two')", "TYPE_MISMATCH"],
      ["SET TTL TO root.refusals_missing 1ms", "STORAGE_GROUP_NOT_FOUND"],
    ] as const)
      await expect(db.rows(statement), statement).rejects.toMatchObject({ code });
    expect(await db.rows("SELECT n FROM root.refusals.d")).toEqual([]);
  });
}
