import { isPrefixPath, PathPattern } from "@ringtide/common";
import { DataType } from "@ringtide/tsfile";
import fc from "fast-check";
import { expect, it } from "vitest";
import { VisibleSchema } from "../src/replica/visible-schema.ts";
import { NaiveReader } from "./support/naive-reader.ts";

/** Names that sort around the dot between nodes. */
const name: fc.Arbitrary<string> = fc.constantFrom("a", "a-b", "a0", "b", '"a.b"');
const path = (least: number, most: number, node = name) =>
  fc.array(node, { minLength: least, maxLength: most }).map((nodes) => ["root", ...nodes].join("."));

it("finds the existing visible series, in the same order as the unrestricted schema", () => {
  const series = fc.uniqueArray(fc.tuple(path(1, 3), name), { selector: (nodes) => nodes.join(".") });
  const pattern = fc
    .tuple(path(0, 4, fc.oneof(name, fc.constantFrom("*", "**", "a*"))), fc.constantFrom("", "!"))
    .map(([text, mark]) => new PathPattern(text + mark));
  const sorted = (devices: Iterable<string>) => Array.from(devices, (device) => `${device}.`).sort();
  fc.assert(
    fc.property(series, fc.array(path(0, 4)), pattern, fc.boolean(), (all, paths, wanted, prefix) => {
      const found = all.map(([device, measurement]) => ({ device, measurement, type: DataType.INT32, points: [] }));
      const { schema } = new NaiveReader(16, found, 1);
      const isVisible = (one: string) => paths.some((each) => isPrefixPath(each, one));
      const visible = new VisibleSchema(schema, paths);
      const expected = Array.from(schema.match(wanted, { prefix })).filter(({ device, measurement }) =>
        isVisible(`${device}.${measurement}`),
      );
      expect(Array.from(visible.match(wanted, { prefix }))).toEqual(expected);
      const devices = Array.from(schema.matchDevices(wanted)).filter((device) =>
        schema.ofDevice(device).some(({ measurement }) => isVisible(`${device}.${measurement}`)),
      );
      expect(sorted(visible.matchDevices(wanted))).toEqual(sorted(devices));
    }),
    { numRuns: 3000 },
  );
});
