/** `fleet --held`: aggregates of held values beside `avg`, on two nodes whose histories differ by a factor of ten. */
import { percentile, printColumns, short } from "../figures.ts";
import { settle } from "../peers/side.ts";
import { PATIENCE_MS } from "../watched-cluster.ts";
import { FIELDS, type Fleet } from "./data.ts";
import { type Effort, measureInTurns } from "./measure.ts";
import { START_MS, STEP_MS } from "./times.ts";
import type { RunningCluster } from "./wordings.ts";

/** The fleet's time has this many parts. The queries read the last one, and the longer history has all others. */
export const HISTORY_PARTS = 11;
const WINDOWS = 10;

interface Question {
  readonly name: "avg" | "time_weighted_avg" | "increase";
  /** Field 1 has only one point, at the beginning of the history. */
  readonly field: 0 | 1;
}

const QUESTIONS: readonly Question[] = [
  { name: "avg", field: 0 },
  { name: "increase", field: 0 },
  { name: "time_weighted_avg", field: 0 },
  { name: "time_weighted_avg", field: 1 },
];

interface History extends RunningCluster {
  readonly fromMs: number;
}

function partMsOf({ endMs }: Fleet): number {
  return (endMs - START_MS) / HISTORY_PARTS;
}

/** Flushes each part, so that a longer history also has more files. */
async function load(fleet: Fleet, { cluster, http, fromMs }: History): Promise<void> {
  for (const insert of fleet.inserts()) {
    const ageMs = insert.timeMs - fromMs;
    if (ageMs < 0) continue;
    if (ageMs > 0 && ageMs % partMsOf(fleet) === 0 && insert.hosts[0] === 0) await cluster.untilInFiles();
    await http.call(
      "POST",
      "/write?db=bench",
      fleet.linesOf(insert, () => (ageMs === 0 ? 2 : 1)),
    );
  }
  await settle(cluster);
}

/** The result for all hosts in one window. Rows are evenly spaced, so both means are the same. */
function expectedOf(fleet: Fleet, { name, field }: Question, { fromMs }: History, startMs: number): number {
  let sum = 0;
  let count = 0;
  for (let timeMs = startMs; timeMs < startMs + partMsOf(fleet) / WINDOWS; timeMs += STEP_MS)
    for (let host = 0; host < fleet.hosts; host++, count++) {
      const value = fleet.valueAt(field === 0 ? timeMs : fromMs, host, field);
      const previous = name === "increase" ? fleet.valueAt(timeMs - STEP_MS, host, field) : 0;
      sum += value < previous ? value : value - previous;
    }
  return name === "increase" ? sum : sum / count;
}

/** Returns a function that runs the query, and checks its first result. */
function askerOf(fleet: Fleet, question: Question, history: History, key: string): () => Promise<void> {
  const windows = `([${fleet.endMs - partMsOf(fleet)}, ${fleet.endMs}), ${partMsOf(fleet) / WINDOWS}ms)`;
  const sql = `SELECT ${itemOf(question)} FROM root.bench.cpu.** GROUP BY ${windows} ALIGN BY TAGS(${key})`;
  let isChecked = false;
  return async () => {
    const rows = await (await history.cluster.session.execute(sql, { timeoutMs: PATIENCE_MS })).toArray();
    if (isChecked) return;
    const byWindow = Map.groupBy(rows, ({ time }) => Number(time));
    if (byWindow.size !== WINDOWS) throw new Error(`${byWindow.size} windows, expected ${WINDOWS}`);
    for (const [startMs, own] of byWindow) {
      const sum = own.reduce((total, { values }) => total + Number(values.at(-1)), 0);
      const found = question.name === "increase" ? sum : sum / own.length;
      const expected = expectedOf(fleet, question, history, startMs);
      if (!(Math.abs(found - expected) < 1e-9)) throw new Error(`${found}, expected ${expected}`);
    }
    isChecked = true;
  };
}

function itemOf({ name, field }: Question): string {
  return `${name}(${FIELDS[field]})`;
}

/** Returns the median CPU times in ms, for the short and the long history. */
export async function compareHeldValues(
  fleet: Fleet,
  start: (name: string) => Promise<RunningCluster>,
  effort: Effort,
): Promise<object> {
  if ((partMsOf(fleet) / WINDOWS) % STEP_MS !== 0) throw new Error("--held needs a multiple of 5 for --minutes");
  const histories: History[] = [
    { ...(await start("short")), fromMs: fleet.endMs - 2 * partMsOf(fleet) },
    { ...(await start("long")), fromMs: START_MS },
  ];
  for (const history of histories) await load(fleet, history);
  const rows = [["CPU ms per query", "short history", "/ avg", "ten times the history", "/ avg", "long / short"]];
  const results: Record<string, object> = {};
  for (const key of ["", "hostname"]) {
    const runs = QUESTIONS.flatMap((question) =>
      histories.map((one) => ({
        title: itemOf(question),
        pids: one.cluster.pids,
        ask: askerOf(fleet, question, one, key),
      })),
    );
    const outcomes = await measureInTurns(runs, effort);
    if (outcomes.includes("FAILED")) process.exitCode = 1;
    const medians = outcomes.map((each) => (typeof each === "string" ? Number.NaN : percentile(each, 0.5)));
    const [shortAvg = 0, longAvg = 0] = medians;
    for (const [at, question] of QUESTIONS.entries()) {
      const [shortMs = 0, longMs = 0] = medians.slice(2 * at);
      const name = `${question.name}${question.field === 0 ? "" : " of one old point"}, ${key === "" ? "fleet" : "by host"}`;
      rows.push([name, ...[shortMs, shortMs / shortAvg, longMs, longMs / longAvg, longMs / shortMs].map(short)]);
      results[name] = { shortMs, longMs };
    }
  }
  printColumns(rows);
  return results;
}
