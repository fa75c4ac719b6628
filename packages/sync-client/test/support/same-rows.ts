import { SEED } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import type { Group } from "./group.ts";

/** Compares the rows of a device, and shows the first that differs. `toEqual` takes seconds for long lists. */
export async function expectSameRows(actual: Group, expected: Group, device: string): Promise<void> {
  const [found, wanted] = [await actual.rows(device), await expected.rows(device)];
  const differs = wanted.findIndex(([time, value], i) => time !== found[i]?.[0] || !Object.is(value, found[i]?.[1]));
  const row = differs === -1 ? wanted.length : differs;
  expect(found[row], `SEED=${SEED}: row ${row} of ${device}`).toEqual(wanted[row]);
}
