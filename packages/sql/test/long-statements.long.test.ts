import { type Clock, Pacer } from "@ringtide/common";
import { createCompute, systemClock } from "@ringtide/common/node";
import { amount, checksSpeed } from "@ringtide/testkit/testing";
import { afterAll, expect, it } from "vitest";
import { bytesOfTree, treeOfBytes } from "../src/ast/tree-bytes.ts";
import { parse, parseInTurns } from "../src/index.ts";
import { errorOf, MS } from "./helpers.ts";

const compute = createCompute({ threads: 1, isUrgent: true });
afterAll(() => compute.close());

const inTurns = (sql: string) => parseInTurns(sql, MS, { compute, clock: systemClock });
const listOf = (length: number) => `SELECT s FROM root.a WHERE s IN (${"1,".repeat(length)}1)`;

it.each([
  "SELECT -s * 2.5, top_k(t, 'k'='2'), abs(s) AS x FROM root.a WHERE time > now() - 1d OR NOT t LIKE 'a%'",
  "SELECT avg(s) FROM root.a GROUP BY ([0, 10), 5ms, 1mo) FILL(linear, 5ms, 6ms) ORDER BY TIME DESC LIMIT 5",
  "INSERT INTO root.a.b(time, s, t, u) VALUES (1, NaN, 'ä😀', NULL), (now(), -9223372036854775808, '', TRUE)",
  `INSERT INTO root.a.b(time, s) VALUES ${"(1, 'a text that is longer than a name'), ".repeat(500)}(2, 'x')`,
])("a tree survives serialization unchanged: %#", async (sql) => {
  const tree = parse(sql, MS);
  expect(await treeOfBytes(bytesOfTree(tree), new Pacer(systemClock))).toEqual(tree);
});

it("parses long statements in a worker thread, with the same trees and errors", async () => {
  const list = listOf(20_000);
  expect(await inTurns(list)).toEqual(parse(list, MS));
  const wrong = `${list} LIMT 5`;
  const { code, message, details } = errorOf(() => parse(wrong, MS));
  await expect(inTurns(wrong)).rejects.toMatchObject({ code, message, details });
});

it("does not block the event loop while the longest statement is parsed", async () => {
  const list = listOf(amount(50_000, 500_000));
  const counted = { ms: 0, turns: 0 };
  // Time passes only when the clock is read, so the count does not depend on the machine.
  const clock: Clock = {
    ...systemClock,
    monotonicMs: () => (counted.ms += 0.1),
    nextTurn(callback) {
      counted.turns++;
      systemClock.nextTurn(callback);
    },
  };
  await parseInTurns(list, MS, { compute, clock });
  expect(counted.turns).toBeGreaterThan(10);
  // Parsing takes ten times as long.
  if (checksSpeed) expect(await longestTurnMs(() => inTurns(list))).toBeLessThan(60);
});

/** The most CPU time that one event loop iteration takes during the work. */
async function longestTurnMs(work: () => Promise<unknown>): Promise<number> {
  const cpuMs = () => process.threadCpuUsage().user / 1000;
  let sinceMs = cpuMs();
  let longestMs = 0;
  const timer = setInterval(() => {
    longestMs = Math.max(longestMs, cpuMs() - sinceMs);
    sinceMs = cpuMs();
  }, 0);
  await work();
  clearInterval(timer);
  return longestMs;
}
