import { expect, it } from "vitest";
import type { DaySum } from "../src/comparison.ts";
import { verify } from "../src/verification.ts";

/** A cluster that has one day of each of these series. */
function endWith(...paths: readonly string[]) {
  return async function* (path: string): AsyncGenerator<DaySum> {
    for (const series of paths.filter((one) => one.startsWith(`${path}.`)))
      yield { series, day: 1, count: 1, first: "1", last: "1", sum: "1", largest: "1", firstTime: "0" };
  };
}

it("compares all series of a device, even when another device sorts between them", async () => {
  const series = ["root.m.a", "root.m.motor.s", "root.m.z"];
  // The target has additional devices, so it reaches the shared ones later.
  const own = ["root.a.s", "root.b.s", "root.c.s"];
  const differing = async (there: readonly string[]) => {
    const { differences } = await verify("root", {
      ...{ here: endWith(...series), there: endWith(...own, ...there) },
      ...{ isSent: () => true, keepsOlder: () => false, advance: async () => false },
    });
    return differences.map((one) => one.series);
  };
  expect(await differing(series)).toEqual([]);
  for (const missing of series) expect(await differing(series.filter((one) => one !== missing))).toEqual([missing]);
});
