import { DataType } from "@ringtide/tsfile";
import { afterAll, beforeAll, expect, it } from "vitest";
import { Engines } from "./support/engines.ts";
import { queryPlant } from "./support/stored-plant.ts";
import { eagerThreads, TestCluster } from "./support/test-cluster.ts";

/* Compares widened series with series that were always DOUBLE. Every third device stays INT64 in both. */

const DEVICES = Array.from({ length: 18 }, (_, at) => ({
  device: `root.a.host:h${at}`,
  rows: at % 2 === 0 ? 700 : 5,
  staysInteger: at % 3 === 2,
}));

async function store(formerType: DataType): Promise<Engines> {
  const engines = await Engines.open();
  const write = (from: number, step: number, given: DataType, fraction = 0): void => {
    for (const { device, rows, staysInteger } of DEVICES) {
      const points = Array.from({ length: rows }, (_, row) => ({
        time: BigInt(from + row * step),
        value: ((from + 7 * row) % 101) - 50 + (staysInteger ? 0 : fraction),
      }));
      engines.insertPoints({ device, measurement: "w", type: staysInteger ? DataType.INT64 : given, points });
    }
  };
  for (const from of [0, 2000, 4000]) {
    write(from, 2, formerType);
    await engines.flush();
  }
  for (const { device, staysInteger } of DEVICES) {
    const engine = engines.engineOf(device);
    engines.apply(engine, { kind: "deleteData", patterns: [device], from: 4002n, to: 4004n });
    if (!staysInteger)
      engines.apply(engine, {
        kind: "widenSeries",
        series: engine.schema.ofDevice(device),
        examinedIndex: engine.appliedIndex,
      });
  }
  write(2001, 1, DataType.DOUBLE, 0.25);
  await engines.flush();
  write(6000, 1, formerType);
  return engines;
}

let both: readonly Engines[];
beforeAll(async () => {
  both = [await store(DataType.INT64), await store(DataType.DOUBLE)];
});
afterAll(() => Promise.all(both.map((engines) => engines.close())));

const AGGREGATES = "count(w), sum(w), min_value(w), max_value(w), first_value(w), last_value(w)";

it.each([
  "SELECT LAST w FROM root.a.*",
  "SELECT w FROM root.a.* WHERE w > 48.5 ALIGN BY DEVICE",
  "SELECT w / 2 FROM root.a.host:h0 ORDER BY TIME DESC",
  `SELECT ${AGGREGATES} FROM root.a.*`,
  `SELECT ${AGGREGATES} FROM root.a.* WHERE time < 2000 ALIGN BY DEVICE`,
  `SELECT ${AGGREGATES} FROM root.a.host:h0 GROUP BY ([0, 8000), 2000ms)`,
  `SELECT ${AGGREGATES} FROM root.a.host:h0 WHERE w < -48.5`,
  "SELECT sum(w), max_value(w) FROM root.a.* GROUP BY ([0, 8000), 300ms), LEVEL = 1",
  "SELECT sum(w), max_value(w) FROM root.a.* GROUP BY ([0, 8000), 300ms) ALIGN BY TAGS(host)",
])("%s", async (sql) => {
  for (const threads of [undefined, eagerThreads(500)]) {
    const [widened, plain] = await Promise.all(
      both.map(({ engines }) => {
        const cluster = new TestCluster(engines, ["root.a"]);
        cluster.threads = threads;
        return queryPlant(cluster, { now: 0n, precision: "ms", zone: "UTC" }, sql);
      }),
    );
    expect(widened).not.toEqual([]);
    expect(widened).toEqual(plain);
  }
});
