import { Deadline, nullLogger } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { expect, it } from "vitest";
import { queryLog } from "../src/query-log.ts";

const SQL = "SELECT s FROM root.d";
const QUERY = { received: () => ({ groups: 2, series: 3, bytes: 400, blocks: undefined }), steps: () => [] };

const STEP = { name: "merge by time", rows: 7, ms: 0.5 };

function watched() {
  const lines: unknown[] = [];
  const note = (message: string, fields?: unknown) => void lines.push([message, fields]);
  return { lines, options: { logger: { ...nullLogger, warn: note, info: note }, slowQueryMs: 1000 } };
}

it("a slow query is logged once, with what it read; waiting does not count", () => {
  let nowMs = 0;
  const clock = { ...systemClock, monotonicMs: () => nowMs };
  const { lines, options } = watched();
  const begin = () => {
    const deadline = new Deadline(clock, 60_000);
    return { deadline, end: queryLog(options, { sql: SQL, deadline, isTraced: false }) };
  };
  const waits = begin();
  const works = begin();
  nowMs += 500;
  waits.deadline.pause();
  nowMs += 700;
  waits.end(QUERY);
  expect(lines).toEqual([]);
  works.end(QUERY);
  works.end(QUERY);
  const fields = { ms: 1200, sql: SQL, groups: 2, series: 3, bytes: 400 };
  expect(lines).toEqual([["slow query", fields]]);
});

it("a traced query is logged however short it is, with what its steps did", () => {
  const { lines, options } = watched();
  const deadline = new Deadline({ ...systemClock, monotonicMs: () => 0 }, 60_000);
  queryLog(options, { sql: SQL, deadline, isTraced: true })({
    received: () => ({ ...QUERY.received(), blocks: { inRange: 5, decoded: 2, rows: 5000, files: 1 } }),
    steps: () => [STEP],
  });
  const read = { groups: 2, series: 3, bytes: 400, blocksRead: 2, blocksSkipped: 3 };
  expect(lines).toEqual([["traced query", { ms: 0, sql: SQL, ...read, steps: [STEP] }]]);
});
