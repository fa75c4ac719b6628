import { expect, it } from "vitest";
import { SchemaVersions } from "../src/schema/versions.ts";

it("lists the devices that grew since a version, until a series is altered or removed", () => {
  const versions = new SchemaVersions();
  const first = versions.current;
  for (const device of ["a", "a", "b"]) versions.grew(device);
  const second = versions.current;
  versions.grew("b");
  expect([versions.grownSince(first), versions.grownSince(second)]).toEqual([["a", "b", "b"], ["b"]]);
  versions.altered("c");
  expect(versions.changedSince(second)).toEqual(["b", "c"]);
  expect([versions.grownSince(second), versions.grownSince(versions.current)]).toEqual([undefined, []]);
});

it("forgets old versions, and keeps recent ones exact", () => {
  const versions = new SchemaVersions();
  const first = versions.current;
  for (let round = 0; round < 40; round++) {
    const version = versions.current;
    const devices = Array.from({ length: 1000 }, (_, at) => `d${round}-${at}`);
    for (const device of devices) versions.grew(device);
    expect(versions.grownSince(version)?.join()).toBe(devices.join());
  }
  expect(versions.grownSince(first)).toBeUndefined();
});
