import { expect, it } from "vitest";
import { CleaningTurns } from "../src/index.ts";

/** A part that keeps 50 bytes of each file. */
function partWith(...files: readonly string[]) {
  const part = { files, unclean: (): readonly string[] => part.files, ownBytes: () => 50 };
  return part;
}

/** Two parts of one group, and a part of another group. */
function make() {
  const turns = new CleaningTurns();
  const [a, b, other] = [partWith("1", "2"), partWith("1", "2"), partWith("9")];
  for (const part of [a, b, other]) turns.add(part);
  return { turns, a, b, other };
}

it("lets all parts clean one file before the next", () => {
  const { turns, a, b, other } = make();
  expect(turns.take(a, "2", 1000, 0)).toBe(false);
  expect(turns.take(a, "1", 1000, 0)).toBe(true);
  a.files = ["2"];
  expect(turns.take(a, "2", 1000, 0)).toBe(false);
  expect(turns.take(other, "9", 1000, 0)).toBe(false);
  expect(turns.take(b, "1", 1000, 0)).toBe(true);
  b.files = ["2"];
  expect(turns.take(other, "9", 1000, 0)).toBe(true);
});

it("starts a file with disk space for all parts, and continues with space for one", () => {
  const { turns, a, b } = make();
  expect(turns.take(a, "1", 99, 0)).toBe(false);
  expect(turns.take(a, "1", 100, 0)).toBe(true);
  a.files = ["2"];
  expect(turns.take(b, "1", 49, 0)).toBe(false);
  expect(turns.take(b, "1", 50, 0)).toBe(true);
});

it("after a restart, first finishes a file that some parts have cleaned", () => {
  const { turns, a, b } = make();
  const c = partWith("1", "2");
  turns.add(c);
  a.files = ["2"];
  expect(turns.take(a, "2", 1000, 0)).toBe(false);
  expect(turns.take(b, "1", 99, 0)).toBe(false);
  expect(turns.take(b, "1", 100, 0)).toBe(true);
  b.files = ["2"];
  // The replica that still had the file has moved away.
  turns.remove(c);
  expect(turns.take(b, "2", 100, 0)).toBe(true);
});

it("skips a file that a part does not clean, until the part does", () => {
  const { turns, a, b } = make();
  expect(turns.take(a, "1", 1000, 0)).toBe(true);
  a.files = ["2"];
  expect(turns.take(a, "2", 1000, 59_000)).toBe(false);
  expect(turns.take(a, "2", 1000, 60_000)).toBe(true);
  a.files = [];
  expect(turns.take(b, "1", 1000, 61_000)).toBe(false);
  expect(turns.take(b, "2", 1000, 61_000)).toBe(true);
  b.files = ["1"];
  expect(turns.take(b, "1", 1000, 62_000)).toBe(true);
});
