import { DataType } from "@ringtide/tsfile";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { Series } from "../src/api.ts";
import type { Device } from "../src/schema/device.ts";
import { Schema } from "../src/schema/schema.ts";
import { range } from "./support/blocks.ts";

const STRATEGY = { name: "device-hash", slotCount: 100, salt: 1 } as const;

function add(schema: Schema, device: string, measurement: string, extras: Partial<Series> = {}): Device {
  return schema.add({ device, measurement, type: DataType.INT32, encoding: "RLE", compression: "SNAPPY", ...extras });
}

function removeAll(schema: Schema, devices: Iterable<Device> = schema.devicesBelow("")): void {
  for (const device of devices) schema.remove(device, device.seriesIds);
}

const name = fc.integer({ min: 0, max: 20 }).map((i) => `s${i}`);
const path = fc.constantFrom("root.a", "root.b", "root.c", "root.d");
const tags = fc.option(fc.constantFrom(new Map([["k", "x"]]), new Map([["k", "y"]])), { nil: undefined, freq: 2 });
const format = fc.constantFrom<Partial<Series>>(
  {},
  {},
  {},
  { type: DataType.TEXT },
  { encoding: "PLAIN" },
  { template: "t" },
);
const step = fc.oneof(
  fc.record({ kind: fc.constant("grow"), path, count: fc.integer({ min: 1, max: 20 }) }),
  fc.record({ kind: fc.constant("add"), path, name, format, tags }),
  fc.record({ kind: fc.constant("tag"), path, name, tags }),
  fc.record({ kind: fc.constant("remove"), path, names: fc.array(name) }),
  fc.record({ kind: fc.constant("drop"), path }),
);

describe("devices that share layouts", () => {
  it("have the series that separate lists would have, and a capture keeps those of its moment", () => {
    fc.assert(
      fc.property(fc.array(step, { maxLength: 40, size: "max" }), (steps) => {
        const schema = new Schema(STRATEGY);
        let model: Series[] = [];
        const captures: [() => readonly Series[], Series[]][] = [];
        for (const one of steps) {
          const own = () => model.filter(({ device }) => device === one.path);
          const create = (measurement: string, extras: Partial<Series>) => {
            if (own().some((series) => series.measurement === measurement)) return;
            const usual = { type: DataType.INT32, encoding: "RLE", compression: "SNAPPY" };
            model.push({ id: schema.nextSeriesId, device: one.path, measurement, ...usual, ...extras });
            add(schema, one.path, measurement, extras);
          };
          const device = schema.device(one.path);
          if (one.kind === "grow") for (const i of range(0, one.count)) create(`s${i}`, {});
          else if (one.kind === "add") create(one.name, { ...one.format, tags: one.tags });
          else if (one.kind === "tag") {
            const series = own().find(({ measurement }) => measurement === one.name);
            if (device !== undefined && series !== undefined) schema.change(device, series, { tags: one.tags });
            model = model.map((other) => (other === series ? { ...other, tags: one.tags } : other));
          } else {
            const gone = own().filter(({ measurement }) => one.kind === "drop" || one.names.includes(measurement));
            if (device !== undefined && gone.length > 0) schema.remove(device, new Set(gone.map(({ id }) => id)));
            model = model.filter((series) => !gone.includes(series));
          }
          if (device !== undefined && !device.isGone) captures.push([device.captureSeries(), own()]);
          expect(schema.factsOf(one.path)?.template).toBe(own().find(({ template }) => template)?.template);
        }
        for (const [made, expected] of captures) expect(made()).toEqual(expected);
        expect(model.map(({ device, measurement }) => schema.find(device, measurement))).toEqual(model);
        for (const device of schema.devices())
          expect(range(0, 21).flatMap((i) => device.find(`s${i}`) ?? [])).toHaveLength(device.seriesCount);
        expect(schema.seriesCount).toBe(model.length);
        removeAll(schema);
        expect([schema.sizeBytes, schema.seriesCount, schema.hasStoredTags]).toEqual([0, 0, false]);
      }),
    );
  });

  it("share one also when they get their series one at a time, or the first device is gone", () => {
    const schema = new Schema(STRATEGY);
    const paths = range(0, 50).map((i) => `root.d${i}`);
    const first = add(schema, "root.first", "s0");
    add(schema, "root.first", "other");
    for (const i of range(0, 30)) for (const device of paths) add(schema, device, `s${i}`);
    removeAll(schema, [first]);
    for (const i of range(0, 30)) add(schema, "root.late", `s${i}`);
    expect(new Set([...paths, "root.late"].map((device) => schema.device(device)?.layout)).size).toBe(1);
    add(schema, "root.late", "more");
    expect(schema.find("root.d0", "more")).toBeUndefined();
  });

  it("copy nothing while a wide device grows, and free its names with it", () => {
    const schema = new Schema(STRATEGY);
    add(schema, "root.small", "s0");
    const before = schema.sizeBytes;
    const wide = add(schema, "root.wide", "s0");
    const { names } = wide.layout;
    for (const i of range(1, 20_000)) add(schema, "root.wide", `s${i}`);
    expect(wide.layout.names).toBe(names);
    removeAll(schema, [wide]);
    expect(schema.sizeBytes).toBe(before);
    expect(schema.device("root.small")?.layout.names).toEqual(["s0"]);
  });
});
