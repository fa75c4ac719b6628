/* Selects from a fleet whose devices come, go and change, and compares the results with a map of its series. */

import { ByteCache, isPrefixPath, tagNode } from "@ringtide/common";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { amount, SEED } from "@ringtide/testkit/testing";
import { DataType } from "@ringtide/tsfile";
import { afterEach, beforeEach, expect, it } from "vitest";
import { Engines } from "./support/engines.ts";
import { TestCluster } from "./support/test-cluster.ts";

/** Each of the three groups gets more devices than a selection copies into a table of its own. */
const HOSTS = 1200;
const RACKS = ["a", "a-b", "b.c", "é", "", undefined];

interface ModelSeries {
  readonly device: string;
  readonly measurement: string;
  readonly host: number;
  type: DataType;
  /** The value of its only point. */
  value: number;
  rack: string | undefined;
  alias?: string;
}

class Fleet {
  readonly series = new Map<string, ModelSeries>();
  readonly #engines: Engines;
  readonly #dice: Dice;
  #hosts = 0;
  #values = 0;

  constructor(engines: Engines, dice: Dice) {
    this.#engines = engines;
    this.#dice = dice;
    while (this.#hosts < HOSTS) this.addHost();
  }

  addHost(): void {
    const host = this.#hosts++;
    const rack = this.#dice.pick(RACKS);
    const nodes = [
      `root.t.cpu.zone:z${host % 3}`,
      `host:h${host}`,
      ...(rack === undefined ? [] : [tagNode("rack", rack)]),
    ];
    this.#add({ device: nodes.join("."), measurement: "v", host, rack });
    if (host % 5 === 0) this.#add({ device: nodes.join("."), measurement: "w", host, rack });
  }

  #add(named: Omit<ModelSeries, "type" | "value">, type: DataType = DataType.INT32): void {
    const one = { ...named, type, value: ++this.#values };
    this.series.set(`${one.device}.${one.measurement}`, one);
    this.#engines.insertPoints({ ...one, points: [{ time: 1n, value: one.value }] });
  }

  /** Changes a series of one of the first hosts. A query fails if a series that it reads is widened. */
  change(hosts: number, storesTags: boolean, widens = true): void {
    const dice = this.#dice;
    const engines = this.#engines;
    const one = dice.pick(Array.from(this.series.values()).filter(({ host }) => host < hosts));
    const { device, measurement, host } = one;
    const path = `${device}.${measurement}`;
    const engine = engines.engineOf(device);
    const pathRack = RACKS.find((rack) => rack !== undefined && device.endsWith(`.${tagNode("rack", rack)}`));
    const action = dice.pick(["drop", "recreate", "widen", "grow", "alias", storesTags ? "retag" : "grow"]);
    if (action === "drop" || action === "recreate") {
      engines.apply(engine, { kind: "deleteSeries", patterns: [`${path}!`] });
      this.series.delete(path);
      if (action === "recreate") this.#add({ device, measurement, host, rack: pathRack }, DataType.DOUBLE);
    } else if (action === "widen" && widens && one.type === DataType.INT32) {
      const series = engine.schema.ofDevice(device).filter((other) => other.measurement === measurement);
      engines.apply(engine, { kind: "widenSeries", series, examinedIndex: engine.appliedIndex });
      one.type = DataType.DOUBLE;
      one.value += 0.5;
      engines.insertPoints({ ...one, points: [{ time: 1n, value: one.value }] });
    } else if (action === "grow" && !this.series.has(`${device}.w`))
      this.#add({ device, measurement: "w", host, rack: pathRack });
    else if (action === "alias" && measurement === "v") {
      one.alias = dice.pick(["x", "y"]);
      engines.apply(engine, { kind: "alterSeries", path, alteration: { kind: "upsert", alias: one.alias } });
    } else if (action === "retag") {
      one.rack = dice.pick(["a", "stored"]);
      const tags = new Map([["rack", one.rack]]);
      engines.apply(engine, { kind: "alterSeries", path, alteration: { kind: "upsert", tags } });
    }
  }
}

const CONDITIONS: readonly (readonly [sql: string, test: (one: ModelSeries) => boolean])[] = [
  ["time >= 0", () => true],
  ["TAGS(rack) = 'a'", ({ rack }) => rack === "a"],
  ["TAGS(rack) != 'a'", ({ rack }) => rack !== "a"],
  ["TAGS(host) IN ('h0', 'h1', 'h2', 'h3', 'h4', 'h5', 'h1201')", ({ host }) => host < 6 || host === 1201],
  [
    "TAGS(zone) = 'z1' AND TAGS(rack) IN ('', 'stored')",
    (one) => one.host % 3 === 1 && (!one.rack || one.rack === "stored"),
  ],
  ["TAGS(host) REGEXP '[1-8]$' OR TAGS(rack) = 'é'", ({ host, rack }) => (host + 1) % 10 > 1 || rack === "é"],
];

function byKey<T>(items: readonly T[], keyOf: (item: T) => string): [string, T[]][] {
  return Array.from(Map.groupBy(items, keyOf)).sort(([a], [b]) => (a < b ? -1 : 1));
}

function sumOf(series: readonly ModelSeries[], name: string): number | null {
  const own = series.filter(({ measurement, alias }) => measurement === name || alias === name);
  return own.length === 0 ? null : own.reduce((sum, { value }) => sum + value, 0);
}

/** Rows that begin with a key, followed by the sums of these measurements. */
function sumsBy(series: readonly ModelSeries[], keyOf: (one: ModelSeries) => string, names: readonly string[]) {
  const rows = byKey(series, keyOf).map(([key, own]) => [key, ...names.map((name) => sumOf(own, name))]);
  return rows.filter(([, ...sums]) => sums.some((sum) => sum !== null));
}

function questionsOf(series: readonly ModelSeries[], condition: string): (readonly [string, unknown[][]])[] {
  const from = `FROM root.t.cpu.** WHERE ${condition}`;
  const names = Array.from(new Set(series.map(({ measurement }) => measurement))).sort();
  const racks = series.flatMap(({ rack }) => rack ?? []);
  const where = condition.includes("TAGS") ? `WHERE ${condition}` : "";
  return [
    [`SELECT sum(*) ${from} ALIGN BY DEVICE`, sumsBy(series, ({ device }) => device, names)],
    [`SELECT sum(x) ${from} ALIGN BY DEVICE`, sumsBy(series, ({ device }) => device, ["x"])],
    [`SELECT sum(*) ${from} ALIGN BY TAGS(rack)`, sumsBy(series, ({ rack }) => rack ?? "", names)],
    [`SELECT sum(v) ${from} ALIGN BY TAGS(host)`, sumsBy(series, ({ host }) => `h${host}`, ["v"])],
    [`SHOW TAG VALUES root.t.cpu WITH KEY = rack ${where}`, byKey(racks, (rack) => rack).map(([rack]) => [rack])],
  ];
}

let engines: Engines;

beforeEach(async () => {
  engines = await Engines.open();
});
afterEach(() => engines.close());

/** Sorts the columns after the first by name, because the first device decides their order. */
async function valuesOf(cluster: TestCluster, sql: string): Promise<unknown[][]> {
  const { names, rows } = await cluster.rows(sql);
  const others = names.slice(1).sort();
  return rows.map(({ values }) => [values[0] ?? "", ...others.map((name) => values[names.indexOf(name)])]);
}

it(`dropped, widened, retagged and hidden devices are selected as they are now, seed ${SEED}`, async () => {
  const dice = new Dice(SEED);
  const fleet = new Fleet(engines, dice);
  const cluster = new TestCluster(engines.engines, ["root.t"]);
  const someSeries = Array.from(fleet.series.values())
    .slice(0, 30)
    .map(({ device }) => `${device}.v`);
  const views = [undefined, ["root.t.cpu.zone:z1"], ["root.t.cpu.zone:z0", "root.t.cpu.zone:z2", ...someSeries]];
  const rounds = amount(8, 40);
  for (let round = 0; round < rounds; round++) {
    fleet.addHost();
    for (let count = round % 4 === 1 ? 0 : 10; count > 0; count--) fleet.change(dice.pick([30, HOSTS]), round > 2);
    for (const [at, [condition, test]] of CONDITIONS.entries())
      for (const visible of at % 2 === 0 ? views : [undefined]) {
        cluster.visible = visible;
        const sees = (path: string) => visible?.some((top) => isPrefixPath(top, path)) !== false;
        const chosen = Array.from(fleet.series).filter(([path, one]) => sees(path) && test(one));
        // An alias resolves only if its whole device is visible.
        const series = chosen.map(([, one]) => (sees(one.device) ? one : { ...one, alias: "" }));
        for (const [sql, expected] of questionsOf(series, condition))
          expect(await valuesOf(cluster, sql), `${sql}, round ${round}, for ${visible?.[0]}`).toEqual(expected);
      }
  }
});

it(`a fleet whose table exceeds the cache is selected in parts, seed ${SEED}`, async () => {
  const fleet = new Fleet(engines, new Dice(SEED));
  for (let count = 0; count < 60; count++) fleet.change(HOSTS, true);
  const cluster = new TestCluster(engines.engines, ["root.t"]);
  cluster.maxMemoryBytes = 150_000;
  Object.assign(cluster.memory, { derived: new ByteCache(4000) });
  for (const [condition, test] of CONDITIONS)
    for (const [sql, expected] of questionsOf(Array.from(fleet.series.values()).filter(test), condition))
      expect(await valuesOf(cluster, sql), sql).toEqual(expected);
});

it(`devices that change during a selection do not affect the others, seed ${SEED}`, async () => {
  const CHANGING = 100;
  const dice = new Dice(SEED);
  const fleet = new Fleet(engines, dice);
  const cluster = new TestCluster(engines.engines, ["root.t"]);
  // Every reading of the clock makes a pause due.
  let nowMs = 0;
  cluster.clock = { ...cluster.clock, monotonicMs: () => (nowMs += 3) };
  const isSteady = (key: unknown) => {
    const host = Number(/h(\d+)/.exec(String(key))?.[1]);
    return host >= CHANGING && host < HOSTS;
  };
  const ask = async ([condition, test]: (typeof CONDITIONS)[number], alignment: string): Promise<void> => {
    const series = Array.from(fleet.series.values()).filter(test);
    const keyOf = ({ device, host }: ModelSeries) => (alignment === "DEVICE" ? device : `h${host}`);
    const rows = await valuesOf(cluster, `SELECT sum(v) FROM root.t.cpu.** WHERE ${condition} ALIGN BY ${alignment}`);
    expect(new Set(rows.map(([key]) => key)).size).toBe(rows.length);
    expect(rows.filter(([key]) => isSteady(key))).toEqual(
      sumsBy(series, keyOf, ["v"]).filter(([key]) => isSteady(key)),
    );
  };
  for (let round = 0; round < amount(10, 30); round++) {
    const queries: Promise<void>[] = [];
    for (let turn = 0; turn < 12; turn++) {
      if (turn % 3 === 0) queries.push(ask(dice.pick(CONDITIONS), dice.pick(["DEVICE", "TAGS(host)"])));
      await new Promise(setImmediate);
      fleet.addHost();
      fleet.change(CHANGING, round > 4, false);
    }
    await Promise.all(queries);
  }
});

it("a device that is dropped during a selection does not stand for the others of its kind", async () => {
  const fleet = new Fleet(engines, new Dice(SEED));
  const cluster = new TestCluster(engines.engines, ["root.t"]);
  const sql = "SELECT sum(v) FROM root.t.cpu.** WHERE TAGS(host) NOT REGEXP 'x' ALIGN BY DEVICE";
  let nowMs = 0;
  cluster.clock = { ...cluster.clock, monotonicMs: () => (nowMs += 3) };
  await cluster.rows("SHOW TAG VALUES root.t.cpu WITH KEY = host");
  const steady = sumsBy(Array.from(fleet.series.values()), ({ device }) => device, ["v"]);
  let isDone = false;
  const result = valuesOf(cluster, sql).finally(() => (isDone = true));
  // The first device of each group is the one whose series are looked up.
  for (let turn = 0; turn < 40 && !isDone; turn++) {
    await new Promise(setImmediate);
    for (const engine of engines.engines) {
      const first = steady.findIndex(([device]) => engines.engineOf(String(device)) === engine);
      engines.apply(engine, { kind: "deleteSeries", patterns: [String(steady.splice(first, 1)[0]?.[0])] });
    }
  }
  expect((await result).filter(([device]) => steady.some(([kept]) => kept === device))).toEqual(steady);
});

it.each(["first", "later"])(
  "a path sorts before a longer one whose series come earlier, if that is added %s",
  async (when) => {
    const cluster = new TestCluster(engines.engines, ["root.t"]);
    const devices: string[] = [];
    const add = (device: string): void => {
      const points = [{ time: 1n, value: devices.push(device) - 1 }];
      engines.insertPoints({ device, measurement: "v", type: DataType.INT32, points });
    };
    for (let host = 0; host < HOSTS; host++) add(`root.t.cpu.d${host}`);
    if (when === "later") await cluster.rows("SELECT v FROM root.t.cpu.** ALIGN BY DEVICE");
    for (let host = 0; host < 30; host++) add(`root.t.cpu.d${host}-a`);
    for (const alignment of ["DEVICE", "TAGS()"]) {
      const { rows } = await cluster.rows(`SELECT v FROM root.t.cpu.** ALIGN BY ${alignment}`);
      expect(rows.map(({ values }) => devices[Number(values.at(-1))])).toEqual(devices.toSorted());
    }
  },
);
