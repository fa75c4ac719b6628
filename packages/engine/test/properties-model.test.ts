import { PathPattern, slotOf } from "@ringtide/common";
import { amount, seeds } from "@ringtide/testkit/testing";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { Alteration, Command, SchemaView, Series, SeriesDefinition } from "../src/api.ts";
import { range } from "./support/blocks.ts";
import { useDirectories, useHosts } from "./support/fixtures.ts";
import { GROUP, SLOT_STRATEGY } from "./support/host.ts";
import { SeededRandom } from "./support/random.ts";
import { described, deviceOf, SchemaModel } from "./support/schema-model.ts";

const start = useHosts();
const directory = useDirectories();

const DEVICES = ["root.a.d1", "root.a.d2", "root.a.d2.in", "root.b.d1", "root.b.d3"];
/** For measurements and aliases alike, so that they collide. */
const NAMES = ["s1", "s2", "s3", "s4", "s5", "x"];
const KEYS = ["unit", "hall", "ä"];
const VALUES = ["C", "kC", "7", ""];

function randomCommand(random: SeededRandom): Command {
  const maybe = <T>(percent: number, make: () => T) => (random.chance(percent) ? make() : undefined);
  const some = <T>(make: () => T) => Array.from({ length: 1 + random.below(2) }, make);
  const name = () => random.pick(NAMES);
  const key = () => random.pick(KEYS);
  const path = () => `${random.pick(DEVICES)}.${name()}`;
  const pairs = () => new Map(some(() => [key(), random.pick(VALUES)] as const));
  const properties = () => ({ alias: maybe(30, name), tags: maybe(70, pairs), attributes: maybe(30, pairs) });
  const template = () => random.pick(["t1", "t2"]);
  const definition = (): SeriesDefinition => ({
    ...{ path: path(), type: DataType.INT64, encoding: "", compression: "", ...properties() },
    ...{ settings: maybe(20, pairs), template: maybe(25, template), isAligned: random.chance(40) },
    meaning: maybe(20, () => "TIMESTAMP" as const),
  });
  const alteration = (): Alteration =>
    random.pick<Alteration>([
      { kind: "rename", from: key(), to: key() },
      { kind: "drop", keys: some(key) },
      { kind: random.pick(["set", "addTags", "addAttributes"] as const), pairs: pairs() },
      { kind: "upsert", ...properties() },
    ]);
  const row = () => ({ device: random.pick(DEVICES), time: 1n, measurements: [name()], values: [ONE] });
  return random.pick<Command>([
    { kind: "createSeries", series: some(definition) },
    { kind: "ensureSeries", series: [definition()], existing: "keep" },
    { kind: "ensureSeries", series: some(definition), existing: "replace" },
    { kind: "insertRows", rows: some(row), isAligned: random.chance(50) },
    ...range(0, 3).map((): Command => ({ kind: "alterSeries", path: path(), alteration: alteration() })),
    ...range(0, 3).map((): Command => ({ kind: "deleteSeries", patterns: some(path) })),
    {
      kind: "deactivateTemplate",
      patterns: [random.pick(DEVICES.filter((one) => one !== "root.a.d2"))],
      template: maybe(50, template),
    },
  ]);
}

const ONE = { kind: "integer", value: 1n } as const;

function compare(schema: SchemaView, model: SchemaModel, has: (device: string) => boolean = () => true): void {
  const all = model.series.filter(({ path }) => has(deviceOf(path))).sort((a, b) => (a.path < b.path ? -1 : 1));
  const pathOf = ({ device, measurement }: Series) => `${device}.${measurement}`;
  const found = Array.from(schema.match(new PathPattern("root"), { prefix: true }));
  expect(found.map((one) => described(pathOf(one), one))).toEqual(all);
  expect([schema.seriesCount, schema.hasAliases]).toEqual([all.length, all.some(({ alias }) => alias !== undefined)]);
  for (const device of DEVICES.filter(has)) {
    const own = model.of(device);
    const facts = { isAligned: model.aligned.has(device), template: model.templateOf(device) };
    expect(schema.factsOf(device)).toEqual(own.length === 0 ? undefined : facts);
    expect(NAMES.map((name) => schema.findByAlias(device, name)).map((one) => one && pathOf(one))).toEqual(
      NAMES.map((name) => own.find(({ alias }) => alias === name)?.path),
    );
  }
  for (const key of KEYS)
    for (const [value, isPart, top] of [
      ["C", false, "root"],
      ["C", true, "root.a"],
      ["", true, "root"],
    ] as const) {
      const fits = (own: string | undefined) => (isPart ? own?.includes(value) : own === value);
      const tagged = schema.matchTag(new PathPattern(top), { prefix: true }, { key, value, isPart });
      const expected = all.filter(({ path, tags }) => path.startsWith(top) && fits(tags[key]));
      expect(Array.from(tagged, pathOf)).toEqual(expected.map(({ path }) => path));
    }
}

it.each(seeds(amount(1, 50)))("keeps properties through restarts, snapshots and splits (SEED=%i)", async (seed) => {
  const random = new SeededRandom(seed);
  const model = new SchemaModel();
  const [host, steady] = [await start(), await start()];
  for (let step = 0; step < 300; step++) {
    const command = randomCommand(random);
    const outcome = host.apply(command);
    steady.apply(command);
    expect(outcome.ok ? "ok" : outcome.code, `step ${step}, ${command.kind}`).toBe(model.apply(command));
    compare(host.engine.schema, model);
    if (random.chance(3)) await Promise.all([host.flushMemtable(), steady.flushMemtable()]);
    if (random.chance(2)) await host.restart();
  }
  await Promise.all([host.flushMemtable(), steady.flushMemtable()]);
  expect(host.engine.stateDigests.at(-1)).toEqual(steady.engine.stateDigests.at(-1));
  expect(await host.records()).toEqual(await steady.records());

  const [at, other] = [directory(), await start()];
  const manifest = await host.engine.exportSnapshot(at);
  await other.stop();
  await other.install(at, manifest);
  await other.open();
  compare(other.engine.schema, model);

  const parts = await host.split([
    { group: GROUP, slots: [[0, 5000]] },
    { group: 1001, slots: [[5000, 10_000]] },
  ]);
  try {
    for (const [i, { schema }] of parts.entries())
      compare(schema, model, (device) => Math.floor(slotOf(device, SLOT_STRATEGY) / 5000) === i);
  } finally {
    for (const part of parts) await part.close();
  }
});
