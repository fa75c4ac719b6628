/**
 * Compares this build with an earlier one in alternating runs: on queries, on three kinds of inserts (`--inserts`), or
 * on single rows under load (`--rows`). `--before` names the earlier checkout, whose dependencies must be installed.
 */
import { parseArgs } from "node:util";
import { printHeader } from "../support/header.ts";
import type { Pair } from "../support/turns.ts";
import { type Build, withTwoBuilds } from "../support/two-builds.ts";
import { loadAverage } from "../support/usage.ts";
import { compareQueries } from "../support/versus-queries.ts";
import { compareRows } from "../support/versus-rows.ts";

const ROW_CASES = "tablet:256,tablet:16,tablet:1,statement:16,statement:1,record:16,record:1";

const { values: flags } = parseArgs({
  options: {
    before: { type: "string" },
    cases: { type: "string" },
    dir: { type: "string", default: ".bench" },
    inserts: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
    queries: { type: "string" },
    rows: { type: "boolean", default: false },
    seconds: { type: "string" },
    turns: { type: "string" },
  },
});
if (flags.rows && (flags.inserts || flags.queries !== undefined))
  throw new Error("--rows cannot be combined with --inserts or --queries");
if (!flags.rows && (flags.cases ?? flags.turns) !== undefined) throw new Error("--cases and --turns need --rows");

function compare(builds: Pair<Build>): Promise<object> {
  const { cases = ROW_CASES, inserts, queries, rows, seconds = rows ? "2" : "20", turns = "5" } = flags;
  const ms = 1000 * Number(seconds);
  return rows
    ? compareRows(builds, { cases: cases.split(","), turns: Number(turns), turnMs: ms })
    : compareQueries(builds, { inserts, names: queries?.split(","), measureMs: ms });
}

await withTwoBuilds(flags, async (builds) => {
  const header = printHeader();
  const results = await compare(builds);
  console.log(`machine load at the end ${loadAverage()}`);
  if (flags.json) console.log(JSON.stringify({ ...header, ...results }));
});
