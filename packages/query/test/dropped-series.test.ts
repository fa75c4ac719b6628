import type { ReadMessage } from "@ringtide/common";
import type { Command } from "@ringtide/engine";
import { DataType, type Value } from "@ringtide/tsfile";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Engines } from "./support/engines.ts";
import { groupOf, TestCluster } from "./support/test-cluster.ts";

const { INT32, TEXT } = DataType;
const DEVICES = Array.from({ length: 8 }, (_, i) => `root.fleet.d${i}`);
const DROPPED = ["root.fleet.d2", "root.fleet.d5"];

let engines: Engines;
beforeAll(async () => {
  engines = await Engines.open();
});
afterAll(async () => {
  await engines.close();
});

function write(device: string, type: DataType, value: Value): void {
  const definition = { path: `${device}.v`, type, encoding: "PLAIN", compression: "SNAPPY" };
  engines.apply(engines.engineOf(device), { kind: "createSeries", series: [definition] });
  engines.insertPoints({ device, measurement: "v", type, points: [1n, 2n].map((time) => ({ time, value })) });
}

/** A cluster whose groups change right after they have listed the series of a query. */
class Changing extends TestCluster {
  readonly #change: (group: number) => void;

  constructor(change: (group: number) => void) {
    super(engines.engines, ["root.fleet"]);
    this.#change = change;
  }

  override async *run(...[group, fragment, options]: Parameters<TestCluster["run"]>): AsyncGenerator<ReadMessage> {
    let isFirst = true;
    for await (const message of super.run(group, fragment, options)) {
      yield message;
      if (isFirst) this.#change(group);
      isFirst = false;
    }
  }
}

const drop = (device: string): Command => ({ kind: "deleteSeries", patterns: [device] });

/** Runs the query while two devices are dropped, or recreated with a series of another type. */
async function answer(sql: string, then: "gone" | "another type") {
  for (const device of DEVICES) write(device, INT32, Number(device.at(-1)));
  try {
    const cluster = new Changing((group) => {
      for (const device of DROPPED.filter((one) => groupOf(one) === group)) {
        engines.apply(engines.engineOf(device), drop(device));
        if (then === "another type") write(device, TEXT, "new");
      }
    });
    return await cluster.rows(sql);
  } finally {
    for (const engine of engines.engines) engines.apply(engine, drop("root.fleet"));
  }
}

describe.each(["gone", "another type"] as const)(
  "a wildcard match is omitted if it changes during the query (%s)",
  (then) => {
    const kept = DEVICES.filter((device) => !DROPPED.includes(device));
    const number = (device: string) => Number(device.at(-1));
    const orNull = (value: unknown) => DEVICES.map((one) => (DROPPED.includes(one) ? null : (value ?? number(one))));
    const rowsOf = async (sql: string) => (await answer(sql, then)).rows.map(({ values }) => values);

    it("rows", async () => {
      expect(await rowsOf("SELECT v FROM root.fleet.*")).toEqual([orNull(undefined), orNull(undefined)]);
      expect(await rowsOf("SELECT v FROM root.fleet.* WHERE v >= 0 OR time = 1 LIMIT 1")).toEqual([orNull(undefined)]);
    });

    it("rows by device", async () => {
      const expected = kept.flatMap((one) => [1, 2].map(() => [one, number(one)]));
      expect(await rowsOf("SELECT v FROM root.fleet.* ALIGN BY DEVICE")).toEqual(expected);
      expect(await rowsOf("SELECT * FROM root.fleet.* WHERE v >= 0 ALIGN BY DEVICE")).toEqual(expected);
    });

    it("functions and windows", async () => {
      const counts = DEVICES.map((one) => (DROPPED.includes(one) ? 0n : 2n));
      expect(await rowsOf("SELECT count(v) FROM root.fleet.*")).toEqual([counts]);
      expect(await rowsOf("SELECT sum(v) FROM root.fleet.* GROUP BY ([1, 3), 1ms)")).toEqual([
        orNull(undefined),
        orNull(undefined),
      ]);
      expect(await rowsOf("SELECT count(v) FROM root.fleet.* GROUP BY LEVEL = 1")).toEqual([[12n]]);
      expect(await rowsOf("SELECT last_value(v) FROM root.fleet.* ALIGN BY DEVICE")).toEqual(
        DEVICES.map((one) => [one, DROPPED.includes(one) ? null : number(one)]),
      );
    });

    it("last points, and filled values", async () => {
      expect((await rowsOf("SELECT LAST v FROM root.fleet.*")).map(([path]) => path)).toEqual(
        kept.map((device) => `${device}.v`),
      );
      expect(await rowsOf("SELECT v FROM root.fleet.* WHERE time = 9 FILL(previous)")).toEqual([orNull(undefined)]);
    });
  },
);
