import { tenantOf } from "@ringtide/common";
import { DataType } from "@ringtide/tsfile";
import fc from "fast-check";
import { expect, it } from "vitest";
import { nameWeight } from "../src/schema/name-sizes.ts";
import { Schema } from "../src/schema/schema.ts";

const STRATEGY = { name: "device-hash", slotCount: 100, salt: 1 } as const;
const LONG = "x".repeat(2000);

function add(schema: Schema, device: string, measurement: string): void {
  if (schema.find(device, measurement) === undefined)
    schema.add({ device, measurement, type: DataType.INT32, encoding: "RLE", compression: "SNAPPY" });
}

it.each([
  ["root.db", "root.db"],
  ["root.db.a/b.c", "root.db"],
  ["root.db/year.cpu", "root.db"],
  ['root."db/one year".cpu', "root.db"],
  ['root."my.db/year".cpu', 'root."my.db"'],
  ['root."a""b".cpu', 'root."a""b"'],
  ["root./db.cpu", "root./db"],
  [`root.${LONG}.cpu`, `root.${LONG.slice(0, 128)}...`],
  ['root."open', "root"],
])("path %# has its tenant", (path, tenant) => {
  expect(tenantOf(path)).toBe(tenant);
});

it("the counts of tenants equal a recount after any change", () => {
  const path = fc.constantFrom("root.a", "root.a.d", "root.a/rp.d", "root.ab.d", `root.ab.${LONG}`, 'root."a.b".d');
  const kind = fc.constantFrom("add", "add", "copy", "alter", "remove", "drop");
  const step = fc.record({ kind, path, other: path, name: fc.constantFrom("s", "t", "u") });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: "max" }), (steps) => {
      const schema = new Schema(STRATEGY);
      for (const { kind, path, other, name } of steps) {
        const device = schema.device(path);
        const series = device?.find(name);
        if (kind === "add" || device === undefined) add(schema, path, name);
        else if (kind === "drop") schema.remove(device, device.seriesIds);
        else if (kind === "copy" && schema.device(other) === undefined && !device.hasProperties)
          schema.addLike(device, other);
        else if (kind === "alter" && series) schema.change(device, series, { tags: new Map([["k", "v"]]) });
        else if (kind === "remove" && series) schema.remove(device, new Set([series.id]));
        const found = new Map<string, number>();
        for (const { path, seriesCount } of schema.devices())
          found.set(tenantOf(path), (found.get(tenantOf(path)) ?? 0) + seriesCount + nameWeight(path));
        expect(new Map(schema.seriesByTenant())).toEqual(found);
      }
    }),
  );
});

it("long measurement names count for the tenants that use them", () => {
  const schema = new Schema(STRATEGY);
  const counts = () => Object.fromEntries(schema.seriesByTenant());
  for (const name of ["s", `${LONG}1`, `${LONG}2`]) add(schema, "root.a.d", name);
  add(schema, "root.b.d", "s");
  expect(counts()).toEqual({ "root.a": 3 + 8, "root.b": 1 });
  for (const name of [`${LONG}1`, `${LONG}2`]) add(schema, "root.b.d", name);
  expect(counts()).toEqual({ "root.a": 3 + 4, "root.b": 3 + 4 });
  for (const device of schema.devicesBelow("root.a")) schema.remove(device, device.seriesIds);
  expect(counts()).toEqual({ "root.b": schema.seriesCount + schema.nameWeight });
});

it("110% of the default max_series take at most half of the heap, which has 1 KiB for each of 100%", () => {
  const schema = new Schema(STRATEGY);
  const maxSeries = 1000;
  for (let i = 0; i < maxSeries; i++)
    add(schema, `root.db.http.host:server1.request:${String(i).padStart(36, "0")}`, "v");
  const ownBytes = schema.sizeBytes;
  // At worst, each has a tenant and a measurement name of its own.
  for (let i = 0; i < maxSeries / 10; i++) add(schema, `root.tenant${i}.d`, `v${i}`);
  expect(schema.sizeBytes).toBeGreaterThan(ownBytes);
  expect(schema.sizeBytes).toBeLessThan((1024 * maxSeries) / 2);
});
