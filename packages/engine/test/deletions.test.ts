import { SEED, SeededRandom } from "@ringtide/testkit/testing";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { type Deletion, Deletions, deletionsOver } from "../src/sources/source.ts";
import { range } from "./support/blocks.ts";

const seriesIds = new Set([1]);
const deletion = (index: number): Deletion => ({ index, deviceId: 1, seriesIds, from: 0n, to: 9n });

it("a new deletion does not change a list that a reader has", () => {
  const deletions = new Deletions();
  const lists: (readonly Deletion[])[] = [];
  for (const index of range(1, 60)) {
    deletions.add(deletion(index));
    if (index % 3 > 0) lists[index] = deletions.of(1);
  }
  deletions.remove(deletions.of(1).filter(({ index }) => index % 2 === 0));
  for (const [length, list] of Object.entries(lists)) expect(list).toEqual(range(1, Number(length)).map(deletion));
  expect(deletions.of(1).map(({ index }) => index)).toEqual(range(0, 30).map((i) => 2 * i + 1));
});

it.each([0n, MAX_TIME - 2000n])("a long list is searched exactly, and keeps its order; times from %s", (start) => {
  const random = new SeededRandom(SEED);
  const list = range(1, 300).map((index): Deletion => {
    const from = start + BigInt(random.below(1000));
    return { ...deletion(index), from: random.chance(0.02) ? MIN_TIME : from, to: from + BigInt(random.below(20)) };
  });
  for (const at of range(0, 1050)) {
    const [index, first, last] = [random.below(300), start + BigInt(at), start + BigInt(at + random.below(10))];
    const expected = list.filter((one) => one.index > index && one.from <= last && one.to >= first);
    expect(deletionsOver(list, index, first, last).map((one) => one.index)).toEqual(expected.map((one) => one.index));
  }
});

it("a search looks at few deletions, even if one reaches back to the beginning of time", () => {
  let looks = 0;
  const list = range(1, 1000).map(
    (index): Deletion => ({
      ...deletion(index),
      from: index === 1000 ? MIN_TIME : BigInt(index * 10),
      get to() {
        looks++;
        return BigInt(index * 10 + 5);
      },
    }),
  );
  deletionsOver(list, 0, 0n, 0n);
  looks = 0;
  expect(deletionsOver(list, 0, 5000n, 5001n).map(({ index }) => index)).toEqual([500, 1000]);
  expect(looks).toBeLessThan(30);
});
