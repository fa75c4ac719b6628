import { expect, it } from "vitest";
import { BlockChoice } from "../../src/repair/block-choice.ts";

const copy = (...digests: number[]) => BigUint64Array.from(digests, BigInt);

/** All combinations, in order. */
function ways(choice: BlockChoice, hasAll: boolean): string[] {
  const found: string[] = [];
  for (let way = choice.next(hasAll); way !== undefined; way = choice.next(hasAll)) found.push(way.join(" "));
  return found;
}

it("prefers the blocks of another replica to those of the damaged copy", () => {
  const choice = new BlockChoice(copy(1, 9, 3));
  choice.add(copy(1, 2, 3));
  expect(ways(choice, false)).toEqual(["1 2 3"]);
});

it("assembles one intact file from three copies that are damaged at different offsets", () => {
  const choice = new BlockChoice(copy(9, 2, 3));
  choice.add(copy(1, 8, 3));
  expect(ways(choice, false)).toEqual(["1 8 3"]);
  choice.add(copy(1, 2, 7));
  expect(ways(choice, false)[0]).toBe("1 2 3");
});

it("finds the good blocks of two copies by trying all combinations", () => {
  const choice = new BlockChoice(copy(9, 2, 0));
  choice.add(copy(1, 8, 3));
  expect(ways(choice, true).sort()).toEqual(["1 2 3", "1 8 3", "9 2 3", "9 8 3"]);
});

it("tries a complete copy even if most copies differ from it", () => {
  const choice = new BlockChoice(copy(9, 2));
  choice.add(copy(9, 2));
  choice.add(copy(1, 2));
  expect(ways(choice, false)).toEqual(["9 2", "1 2"]);
});

it("gives up when no copy has a block, and after 64 combinations", () => {
  const none = new BlockChoice(copy(1, 0));
  none.add(copy(1, 0));
  expect(ways(none, true)).toEqual([]);
  const many = new BlockChoice(copy(...Array.from({ length: 100 }, (_, i) => i + 1)));
  many.add(copy(...Array.from({ length: 100 }, (_, i) => i + 1001)));
  expect(new Set(ways(many, true)).size).toBe(64);
});
