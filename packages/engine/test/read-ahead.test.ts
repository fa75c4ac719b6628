import { expect, it } from "vitest";
import { readAhead, type Upcoming } from "../src/snapshot/read-ahead.ts";

/** Sequences of two values. `log` records when each starts, is reached, and ends. */
async function* sequences(log: string[], bytes: number, count = 5): AsyncGenerator<Upcoming<number>> {
  for (let at = 0; at < count; at++) {
    const values = async function* () {
      log.push(`begins ${at}`);
      try {
        if (at === 3) throw new Error("the fourth fails");
        yield at * 2;
        yield at * 2 + 1;
      } finally {
        log.push(`ends ${at}`);
      }
    };
    yield { values: values(), bytes, onTurn: () => log.push(`turn ${at}`) };
  }
}

it("yields the values in order, and fails only when it reaches the failed sequence", async () => {
  const [found, log]: [number[], string[]] = [[], []];
  const reading = async () => {
    for await (const value of readAhead(sequences(log, 1), 100)) found.push(value);
  };
  await expect(reading()).rejects.toThrow("the fourth fails");
  expect(found).toEqual([0, 1, 2, 3, 4, 5]);
  expect(log.indexOf("begins 4")).toBeLessThan(log.indexOf("turn 0"));
  expect(log.filter((line) => line.startsWith("ends"))).toHaveLength(5);
});

it("starts no more sequences than fit, and closes them when the caller stops", async () => {
  const log: string[] = [];
  for await (const value of readAhead(sequences(log, 60, 3), 100)) if (value === 1) break;
  expect(log).toEqual(["begins 0", "begins 1", "turn 0", "ends 0", "ends 1"]);
});
