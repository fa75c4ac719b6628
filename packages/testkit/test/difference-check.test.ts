import { dataGroup } from "@ringtide/common";
import { expect, it } from "vitest";
import type { SimLogLine } from "../src/index.ts";
import { DifferenceCheck } from "../src/sim/checks/difference-check.ts";

const GROUP = dataGroup(1, 0);
const line = (message: string) =>
  ({ process: "node1", message, fields: { group: "data(1,0)" } }) as unknown as SimLogLine;
const FOUND = line("replicas differ, though they have applied the same log");
const REPLACED = line("the state of a replica is kept aside");

it("lets nodes find only injected differences, and replace only the replica that has one", () => {
  const differences = new DifferenceCheck();
  expect(() => differences.look(FOUND, 1)).toThrow("no difference that was not injected");
  expect(() => differences.look(REPLACED, 3)).toThrow("only a minority replaces itself");
  differences.plant({ node: 3, group: GROUP, index: 10 });
  differences.look(FOUND, 1);
  differences.look(REPLACED, 3);
  expect(() => differences.look(REPLACED, 1)).toThrow("only a minority replaces itself");
});

it("treats a replica as repaired when it agrees with the others after the entry, not before it", () => {
  const differences = new DifferenceCheck();
  differences.plant({ node: 3, group: GROUP, index: 10 });
  const known = (index: number) => `digest at ${index}`;
  const digestsOf = (...indexes: readonly number[]) => indexes.map((index) => ({ index, digest: known(index) }));
  const wrong = { index: 12, digest: "another" };
  expect(differences.differs(1, GROUP, digestsOf(8, 12), known)).toBe(false);
  expect(differences.differs(3, GROUP, [...digestsOf(8), wrong], known)).toBe(true);
  expect(differences.open).toMatchObject({ node: 3, index: 10 });
  expect(differences.differs(3, GROUP, digestsOf(8, 12), known)).toBe(false);
  expect(differences.open).toBeUndefined();
});

it("ends a difference when the replica that has it is deleted", () => {
  const differences = new DifferenceCheck();
  differences.plant({ node: 3, group: GROUP, index: 10 });
  differences.deleted(2, GROUP);
  differences.deleted(3, dataGroup(2, 0));
  expect(differences.open).toMatchObject({ node: 3, index: 10 });
  differences.deleted(3, GROUP);
  expect(differences.open).toBeUndefined();
});

it("lets a difference spread only through a snapshot that its node has logged as unverified", () => {
  const differences = new DifferenceCheck();
  differences.plant({ node: 3, group: GROUP, index: 10 });
  const has = (node: number, digest: string) =>
    differences.differs(node, GROUP, [{ index: 12, digest }], () => "right");
  expect([has(3, "wrong"), has(2, "wrong")]).toEqual([true, false]);
  differences.look(
    line("sending a snapshot not compared with a majority of replicas; any divergence is copied too"),
    3,
  );
  expect([has(2, "wrong"), has(1, "a third one")]).toEqual([true, false]);
  differences.look(REPLACED, 2);
  expect(() => differences.look(REPLACED, 1)).toThrow("only a minority replaces itself");
  differences.endIfEverywhere([1, 2, 3]);
  expect([has(3, "right"), differences.open?.index]).toEqual([false, 10]);
  expect([has(2, "right"), differences.open]).toEqual([false, undefined]);
});
