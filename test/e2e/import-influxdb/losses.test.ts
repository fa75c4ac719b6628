import { describe, expect, it } from "vitest";
import { runScript } from "../../support/scripts.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { send } from "../http/support.ts";
import { InfluxClient } from "../influxql/support.ts";
import {
  argumentsOf,
  copiedPoints,
  expectEqualAnswers,
  hasInflux,
  type Pair,
  runImport,
  SCRIPT,
  startPair,
  WEEK_MS,
} from "./support.ts";

async function pairWith(database: string, lines: readonly string[], precision = "ms"): Promise<Pair> {
  const pair = await startPair(database);
  await pair.influx.series(`CREATE DATABASE ${database}`);
  await pair.influx.write(lines, { precision });
  return pair;
}

describe.skipIf(!hasInflux)("import-influxdb", () => {
  it("truncates timestamps only if that is allowed, and counts the merged points as missing", async () => {
    const pair = await pairWith("fine", ["m v=1 1700000000000000001", "m v=2 1700000000000000002", "m v=3 -1"], "n");
    expect((await runImport(pair, ["--dry-run"], 1)).errors).toEqual([expect.stringContaining("truncates to ms")]);
    expect(await runScript(SCRIPT, argumentsOf(pair))).toMatchObject({
      code: 1,
      err: expect.stringContaining("--allow-precision-loss"),
    });
    expect(await pair.ringtide.rows("SHOW DATABASES")).toEqual([]);
    const { policies } = await runImport(pair, ["--allow-precision-loss"], 1);
    expect(policies).toMatchObject([{ sourcePoints: 3, targetPoints: 2, missingPoints: 1, copiedPoints: 3 }]);
  });

  it("keeps all nanoseconds in a cluster that has them", async () => {
    const times = ["-9223372036854775806", "-1", "0", "1700000000000000001", "9223372036854775806"];
    const { influx } = await pairWith(
      "nanos",
      times.map((time, i) => `m v=${i} ${time}`),
      "n",
    );
    const cluster = await sharedCluster({ profile: "nanoseconds" });
    const pair = { influx, ringtide: new InfluxClient(cluster, "nanos") };
    expect(copiedPoints(await runImport(pair))).toBe(5);
    await expectEqualAnswers(pair, "SELECT * FROM m");
  });

  it("keeps the values of all types of a field, and rounds integers only if that is allowed", async () => {
    const pair = await pairWith("types", [
      "m s=1i,n=9007199254740993i 0",
      `m s=true,n=0.5 ${WEEK_MS}`,
      `m s="on" ${2 * WEEK_MS}`,
    ]);
    expect((await runScript(SCRIPT, argumentsOf(pair))).err).toMatch(/9007199254740993 are rounded.*--allow/);
    await runImport(pair, ["--allow-precision-loss"]);
    await pair.influx.write(`m s=2i ${3 * WEEK_MS}`);
    expect(copiedPoints(await runImport(pair, ["--allow-precision-loss"]))).toBe(1);
    expect(await pair.ringtide.rows("SELECT s, s_boolean, s_number, n FROM m")).toEqual([
      [0, null, null, 1, 2 ** 53],
      [WEEK_MS, null, true, null, 0.5],
      [2 * WEEK_MS, "on", null, null, null],
      [3 * WEEK_MS, null, null, 2, null],
    ]);
  });

  it("names what it cannot copy, even if other points make up the count, and copies the rest", async () => {
    const wide = Array.from({ length: 4200 }, (_, i) => `f${i}=${i}`).join();
    const pair = await pairWith("odd", ["m v=1 1", `wide ${wide} 1`, "huge v=1e308 1", "huge v=1e308 2"]);
    await pair.influx.series('SELECT v INTO "#m" FROM m');
    await send(`${pair.influx.url}/write?db=odd`, Buffer.from('latin s="\xe4" 0', "latin1"));
    await pair.ringtide.write(['m v="a" 2', 'm v="b" 3']);
    const { errors, warnings } = await runImport(pair, [], 1);
    expect(errors).toEqual([
      expect.stringContaining("#m: Ringtide lacks 1 point"),
      expect.stringContaining("field type conflict"),
    ]);
    expect(warnings.join()).toMatch(/cannot express the name "#m".*not UTF-8/);
    await expectEqualAnswers(pair, "SELECT * FROM wide", "SELECT * FROM huge");
  });

  it("counts expired points, and does not change existing policies", async () => {
    const pair = await pairWith("old", [`m v=1 ${Date.now() - 2 * WEEK_MS}`, `m v=2 ${Date.now()}`]);
    await pair.influx.series("ALTER RETENTION POLICY autogen ON old DURATION 1w");
    expect((await runImport(pair)).policies).toMatchObject([{ expiredPoints: 1, targetPoints: 1 }]);
    await pair.ringtide.series("ALTER RETENTION POLICY autogen ON old DURATION INF");
    await pair.influx.series("CREATE RETENTION POLICY raw ON old DURATION 1d REPLICATION 1 DEFAULT");
    expect(await runImport(pair, [], 1)).toMatchObject({
      policies: [{ policy: "raw" }, { expiredPoints: 0, targetPoints: 2 }],
      warnings: [expect.stringContaining("keeps its duration of INF")],
      errors: [expect.stringContaining('ALTER RETENTION POLICY "raw" ON "old" DEFAULT')],
    });
  });

  it("follows --dry-run, --since, --until and --recopy", async () => {
    const pair = await pairWith("part", ['m s="a" 999', 'm s="b" 1000', 'm s="c" 2000']);
    const range = ["--since", "1970-01-01T00:00:01Z", "--until", "1970-01-01T01:00:02+01:00"];
    expect((await runImport(pair, ["--dry-run"])).policies).toMatchObject([{ missingPoints: 3, copiedPoints: 0 }]);
    expect(await pair.ringtide.rows("SHOW DATABASES")).toEqual([]);
    await runImport(pair, range);
    await pair.influx.write('m s="new" 1000');
    await runImport(pair, [...range, "--recopy"]);
    expect(await pair.ringtide.rows("SELECT * FROM m")).toEqual([[1000, "new"]]);
  });
});
