import { PathPattern, splitPath } from "@ringtide/common";
import { DataType } from "@ringtide/tsfile";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { Series } from "../src/api.ts";
import { matchByDevice } from "../src/schema/matched-series.ts";
import { Schema } from "../src/schema/schema.ts";
import { range } from "./support/blocks.ts";

const STRATEGY = { name: "device-hash", slotCount: 100, salt: 1 } as const;

/** Names that begin with one another, and that sort differently because '.' lies between other characters. */
const name = fc.constantFrom("a", "a-b", "a0", "b", "#", '"a.b"', "a_", "é");
const series = fc.array(name, { minLength: 2, maxLength: 4 }).map((nodes) => ["root", ...nodes].join("."));
const patterns = [
  ...["root", "root.a", "root.a.a", "root.*.a", "root.a.*", "root.**.b", "root.*.*.a0.*", "root.a-b", "**"],
  ...["root.a.a!", "root.*.*!", "root.**.a*", "root.*.a*!", "root.a.**!", "root.**.a", 'root.**."a.b"', "root.*.*.*"],
];

/** The series that exist at the end. Some lie below others. */
function fill(schema: Schema, paths: readonly string[], removed: readonly string[]): string[] {
  const there = new Set<string>();
  const split = (path: string) => {
    const measurement = splitPath(path).at(-1) as string;
    return [path.slice(0, -measurement.length - 1), measurement] as const;
  };
  for (const path of paths) {
    const [device, measurement] = split(path);
    if (schema.find(device, measurement) !== undefined) continue;
    schema.add(plain(device, measurement));
    there.add(path);
  }
  // Lists the series in between, so that later changes meet a sorted list.
  expect([...schema.match(new PathPattern("root"), { prefix: true })]).toHaveLength(there.size);
  for (const path of removed) {
    const found = schema.find(...split(path));
    if (found !== undefined) remove(schema, found);
    there.delete(path);
  }
  return [...there].sort((a, b) => (a < b ? -1 : 1));
}

describe("a schema", () => {
  it("finds what matches a pattern, in the order of whole paths", () => {
    fc.assert(
      fc.property(fc.array(series, { maxLength: 30 }), fc.array(series, { maxLength: 10 }), (paths, removed) => {
        const schema = new Schema(STRATEGY);
        const there = fill(schema, paths, removed);
        for (const pattern of patterns.map((text) => new PathPattern(text)))
          for (const prefix of [true, false]) {
            const expected = there.filter((path) =>
              prefix ? pattern.matchesPrefixOf(splitPath(path)) : pattern.matches(splitPath(path)),
            );
            const found = [...schema.match(pattern, { prefix })];
            expect(found.map(({ device, measurement }) => `${device}.${measurement}`)).toEqual(expected);
          }
      }),
    );
  });

  it("skips series that are removed during a listing", () => {
    const schema = new Schema(STRATEGY);
    const [first, ...others] = ["root.a", "root.b", "root.c"].map((device) =>
      schema.add(plain(device, "s")).seriesAt(0),
    );
    const devices = schema.matchDevices(new PathPattern("root"));
    const found = schema.match(new PathPattern("root"), { prefix: true });
    expect([devices.next().value, found.next().value]).toEqual(["root.a", first]);
    for (const one of others) remove(schema, one);
    expect([...devices, ...found]).toEqual([]);
  });

  it("finds the same series by device, in the order of the patterns, then of paths and of creation", () => {
    const texts = fc.array(fc.constantFrom(...patterns), { minLength: 1, maxLength: 4 });
    fc.assert(
      fc.property(fc.array(series, { maxLength: 60, size: "max" }), fc.array(series), texts, (paths, removed, some) => {
        const schema = new Schema(STRATEGY);
        fill(schema, paths, removed);
        const parsed = some.map((text) => new PathPattern(text));
        const expected = new Map<string, Set<number>>();
        for (const pattern of parsed)
          for (const { path } of schema.devicesBelow(""))
            for (const { id, measurement } of schema.ofDevice(path))
              if (pattern.matchesPrefixOf([...splitPath(path), measurement]))
                expected.set(path, (expected.get(path) ?? new Set<number>()).add(id));
        const found = matchByDevice(schema, parsed).map(({ device, ids }) => [device.path, [...ids]]);
        expect(found).toEqual(Array.from(expected, ([path, ids]) => [path, [...ids]]));
      }),
      { numRuns: 400 },
    );
  });

  it("keeps more devices in order than it sorts at once", () => {
    const schema = new Schema(STRATEGY);
    const paths = range(0, 7000).map((i) => `root.d${(i * 7919) % 7000}`);
    for (const path of paths) schema.add(plain(path, "m"));
    expect([...schema.matchDevices(new PathPattern("root"))]).toEqual(paths.toSorted());
  });

  it("keeps one set of a device's series ids until its series change", () => {
    const schema = new Schema(STRATEGY);
    const idsOf = (text: string) => matchByDevice(schema, [new PathPattern(text)])[0]?.ids ?? [];
    schema.add(plain("root.a", "m"));
    const first = schema.add(plain("root.a", "n")).seriesAt(1);
    const ids = idsOf("root.**");
    expect([...ids]).toEqual([1, 2]);
    for (const text of ["root.a", "root.a.*", "root.*.*", "*.a"]) expect(idsOf(text)).toBe(ids);
    schema.add(plain("root.a", "o"));
    expect([...idsOf("root.a")]).toEqual([1, 2, 3]);
    remove(schema, first);
    expect([...idsOf("root.a")]).toEqual([1, 3]);
    expect([...ids]).toEqual([1, 2]);
  });

  it("finds the devices below a pattern", () => {
    fc.assert(
      fc.property(fc.array(series, { maxLength: 30 }), fc.array(series, { maxLength: 10 }), (paths, removed) => {
        const schema = new Schema(STRATEGY);
        fill(schema, paths, removed);
        const devices = Array.from(schema.devices(), ({ path }) => path);
        for (const pattern of patterns.map((text) => new PathPattern(text)))
          expect(Array.from(schema.matchDevices(pattern), (path) => `${path}.`)).toEqual(
            devices.flatMap((path) => (pattern.matchesPrefixOf(splitPath(path)) ? `${path}.` : [])).sort(),
          );
      }),
    );
  });

  it("does not change the list of a reader while devices are added and removed", () => {
    const schema = new Schema(STRATEGY);
    for (const device of ["root.a", "root.b", "root.c"]) schema.add(plain(device, "m"));
    const seen: string[] = [];
    for (const { device } of schema.match(new PathPattern("root"), { prefix: true })) {
      seen.push(device);
      if (device !== "root.a") continue;
      const gone = schema.find("root.b", "m");
      if (gone !== undefined) remove(schema, gone);
      schema.add(plain("root.a1", "m"));
    }
    expect(seen).toEqual(["root.a", "root.c"]);
  });
});

function remove(schema: Schema, { device: path, id }: Series): void {
  const device = schema.device(path);
  if (device !== undefined) schema.remove(device, new Set([id]));
}

function plain(device: string, measurement: string) {
  return { device, measurement, type: DataType.INT32, encoding: "", compression: "" };
}
