import fc from "fast-check";
import { expect, it } from "vitest";
import { sortByIntegers } from "../src/work.ts";

it("sorts by integers as a stable comparison does, in both directions", () => {
  const key = fc.oneof(fc.integer({ min: -2, max: 2 }), fc.integer({ min: 0, max: 2 ** 52 }), fc.constant(2048));
  fc.assert(
    fc.property(fc.array(key, { maxLength: 50, size: "max" }), fc.boolean(), (keys, descending) => {
      const order = Uint32Array.from(keys.keys());
      const expected = order.toSorted((a, b) => (descending ? -1 : 1) * ((keys[a] as number) - (keys[b] as number)));
      Array.from(sortByIntegers(order, keys, descending));
      expect(order).toEqual(expected);
    }),
  );
});
