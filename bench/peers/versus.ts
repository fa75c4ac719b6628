/**
 * Compares this build with an earlier one in alternating runs: on queries, on several kinds of inserts (`--inserts`), on
 * single rows under load (`--rows`), or on tablets at full speed (`--tablets`). The earlier build is a commit
 * (`--release`), or a checkout whose dependencies are installed (`--before`).
 */
import { parseArgs } from "node:util";
import { countOf } from "../support/flags.ts";
import { printHeader } from "../support/header.ts";
import { checkoutOf } from "../support/release.ts";
import type { Pair } from "../support/turns.ts";
import { type Build, withTwoBuilds } from "../support/two-builds.ts";
import { loadAverage } from "../support/usage.ts";
import { compareQueries } from "../support/versus-queries.ts";
import { compareRows } from "../support/versus-rows.ts";
import { compareTablets } from "../support/versus-tablets.ts";

const ROW_CASES = "tablet:256,tablet:16,tablet:1,statement:16,statement:1,record:16,record:1";

const { values: flags } = parseArgs({
  options: {
    before: { type: "string" },
    cases: { type: "string" },
    dir: { type: "string", default: ".bench" },
    inserts: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
    nodes: { type: "string", default: "3" },
    queries: { type: "string" },
    release: { type: "string" },
    rows: { type: "boolean", default: false },
    seconds: { type: "string" },
    tablets: { type: "boolean", default: false },
    turns: { type: "string" },
    "warm-up-seconds": { type: "string", default: "5" },
  },
});
if ([flags.rows, flags.tablets, flags.inserts || flags.queries !== undefined].filter(Boolean).length > 1)
  throw new Error("--rows and --tablets cannot be combined with each other, --inserts or --queries");
if (!flags.rows && flags.cases !== undefined) throw new Error("--cases needs --rows");
if (!flags.rows && !flags.tablets && flags.turns !== undefined) throw new Error("--turns needs --rows or --tablets");
if ((flags.before === undefined) === (flags.release === undefined))
  throw new Error("name the earlier build with either --before DIR or --release COMMIT");

function compare(builds: Pair<Build>): Promise<object> {
  const { cases = ROW_CASES, inserts, queries, rows, seconds = rows ? "2" : "20", turns = "5" } = flags;
  if (flags.tablets) return compareTablets(builds, countOf("turns", turns));
  const ms = 1000 * Number(seconds);
  const warmUpMs = 1000 * countOf("warm-up-seconds", flags["warm-up-seconds"]);
  return rows
    ? compareRows(builds, { cases: cases.split(","), turns: Number(turns), turnMs: ms })
    : compareQueries(builds, { inserts, names: queries?.split(","), warmUpMs, measureMs: ms });
}

const before = flags.release === undefined ? flags.before : checkoutOf(flags.release).directory;
await withTwoBuilds({ before, dir: flags.dir, nodes: countOf("nodes", flags.nodes) }, async (builds) => {
  const header = printHeader();
  const results = await compare(builds);
  console.log(`machine load at the end ${loadAverage()}`);
  if (flags.json) console.log(JSON.stringify({ ...header, ...results }));
});
