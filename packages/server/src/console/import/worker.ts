/* The entry point of the thread that previews or imports one file. Only this thread loads the importer. */

import { parentPort, workerData } from "node:worker_threads";
import {
  firstLinesOf,
  type ImportPlan,
  type ImportSession,
  importTable,
  type Place,
  type PlanningParts,
  parseReadFlags,
  planImport,
  previewTables,
  type Table,
  type TextFile,
  withTables,
} from "@ringtide/bulk/csv";
import { prepareSql } from "@ringtide/client/internal";
import {
  asRingtideError,
  assert,
  type Deferred,
  deferred,
  listed,
  type Precision,
  RingtideError,
} from "@ringtide/common";
import { lowerThreadPriority } from "@ringtide/common/node";
import type { ImportCounts, ImportPreview, ImportState } from "@ringtide/proto";
import { formatTimestamp } from "@ringtide/sql";
import type { ClusterCall, ClusterResult, FromThread, Job, ToThread } from "./messages.ts";

const PROGRESS_MS = 200;
const MAX_NOTICES = 100;
const MAX_SERIES = 200;
const FIRST_LINES = 100;
const MAX_NAMED = 3;

const job = workerData as Job;
const precision = job.cluster.precision as Precision;
const stop = new AbortController();
const { signal } = stop;
const calls = new Map<number, Deferred<ClusterResult>>();
/** The names of the tables that each notice is about. */
const notices = new Map<string, string[]>();
let lastCallId = 0;
let nextProgressMs = 0;

function post(message: FromThread): void {
  parentPort?.postMessage(message);
}

function report(change: Partial<ImportState>): void {
  post({ kind: "changed", change });
}

function receive(message: ToThread): void {
  if (message.kind === "stop") {
    stop.abort(new RingtideError("QUERY_CANCELLED", "the import was stopped"));
    return;
  }
  const waiting = calls.get(message.id);
  assert(waiting !== undefined, "the node answers each call once");
  calls.delete(message.id);
  if (message.kind === "answer") waiting.resolve(message.result);
  else waiting.reject(new RingtideError(message.error.code, message.error.message, message.error));
}

function ask(call: ClusterCall): Promise<ClusterResult> {
  const waiting = deferred<ClusterResult>();
  calls.set(++lastCallId, waiting);
  post({ kind: "call", id: lastCallId, call });
  return waiting.promise;
}

/** Calls ignore the signal. A stopped import thus completes its batch, and knows exactly what it has stored. */
const session: ImportSession = {
  cluster: job.cluster,
  async execute(statement) {
    const sql = prepareSql(statement, undefined, precision).text;
    const { columns = [], rows = [], hasTime } = await ask({ sql });
    const all = rows.map((values) =>
      hasTime ? { time: BigInt(String(values[0])), values: values.slice(1) } : { values },
    );
    return {
      columns,
      toArray: async () => all,
      async *[Symbol.asyncIterator]() {
        yield* all;
      },
    };
  },
  insert: (tablets) =>
    ask({
      blocks: tablets.flatMap(({ device, measurements, meanings, blocks }) =>
        blocks.map((block) => ({ device, measurements, meanings, block })),
      ),
    }),
};

/** The page shows the file's name once. */
function withoutName(text: string): string {
  return text.replace(`${job.name}: `, "").replaceAll(` ${job.name}/`, " ").replace(`${job.name}/`, "");
}

/** The tables of a file often have the same notices, which are shown once. */
function say(line: string): void {
  const colon = line.startsWith(`${job.name}/`) ? line.indexOf(": ", job.name.length) : -1;
  const own = withoutName(colon < 0 ? line : line.slice(colon + 2));
  const isFull = notices.size >= MAX_NOTICES && !notices.has(own);
  const text = isFull ? "further notices are not shown" : own;
  const tables = notices.get(text) ?? [];
  if (colon >= 0 && !isFull) tables.push(withoutName(line.slice(0, colon)));
  notices.set(text, tables);
  const lines = Array.from(notices, ([what, names]) =>
    names.length === 0 ? what : `in ${listed(names, MAX_NAMED)}: ${what}`,
  );
  report({ notices: lines });
}

function totalOf(tables: readonly ImportCounts[], plan: ImportPlan): ImportCounts {
  const sum = (name: Exclude<keyof ImportCounts, "isWhole">): number =>
    tables.reduce((total, counts) => total + counts[name], 0);
  return {
    stored: sum("stored"),
    expired: sum("expired"),
    repeated: sum("repeated"),
    empty: sum("empty"),
    rejected: sum("rejected"),
    isWhole: plan.isWhole && tables.every(({ isWhole }) => isWhole),
  };
}

async function preview(plan: ImportPlan, parts: PlanningParts): Promise<ImportPreview> {
  const first = await plan.tables[0]?.prepared();
  if (first !== undefined) await showLines(first.rows.plan.file);
  const { series, hasMoreSeries, range, tables, zone } = await previewTables(plan.tables, parts);
  return {
    ...totalOf(tables, plan),
    tables,
    zone,
    headerLine: first?.headerLine,
    series: series.slice(0, MAX_SERIES),
    hasMoreSeries: hasMoreSeries || series.length > MAX_SERIES,
    range: range && {
      from: String(range.from),
      to: String(range.to),
      dates: [range.from, range.to].map((time) => formatTimestamp(time, precision, zone)),
    },
  };
}

async function showLines(file: TextFile): Promise<void> {
  report({ lines: await firstLinesOf(file, FIRST_LINES) });
}

async function write(plan: ImportPlan, parts: PlanningParts): Promise<ImportCounts> {
  const results: ImportCounts[] = [];
  let freeBytes = job.scratch.maxBytes;
  for (const [index, planned] of plan.tables.entries()) {
    let rejectedBytes = 0;
    const reached = async (place: Place): Promise<void> => {
      post({ kind: "reached", table: planned.table.path, place });
      rejectedBytes = place.rejectedBytes;
      if (rejectedBytes > freeBytes)
        throw new RingtideError("DISK_FULL", "the node has no room for more rejected rows: import with import-csv.sh");
    };
    parts.passed(planned.table, 0, true);
    results.push(await importTable(planned, { ...parts, rejectsPath: `${job.rejectsPath}${index}`, reached }));
    freeBytes -= rejectedBytes;
  }
  return totalOf(results, plan);
}

async function read(
  tables: readonly Table[],
  given: Pick<PlanningParts, "options" | "signal" | "say" | "onFailure">,
): Promise<void> {
  const offsets = new Map<string, number>();
  let totalBytes = 0;
  for (const { storedAt, sizeBytes } of tables) {
    offsets.set(storedAt, totalBytes);
    totalBytes += sizeBytes;
  }
  let wasWriting = false;
  const passed = ({ storedAt }: Table, bytes: number, isWriting: boolean): void => {
    if (performance.now() < nextProgressMs && (wasWriting || !isWriting)) return;
    nextProgressMs = performance.now() + PROGRESS_MS;
    wasWriting ||= isWriting;
    report({ progress: { bytes: (offsets.get(storedAt) ?? 0) + bytes, totalBytes, isWriting: wasWriting } });
  };
  const isPreview = job.step === "preview";
  const parts: PlanningParts = {
    ...given,
    session,
    passed,
    isPreview,
    // Unlike a script, the page has no exit code to keep, so marks are null for existing series too.
    defaults: { ...job.defaults, hasNullMarks: true },
    placeOf: async ({ path }) => job.places.get(path),
  };
  const plan = await planImport(tables, { ...parts, opened: isPreview ? showLines : undefined });
  report(isPreview ? { preview: await preview(plan, parts) } : { result: await write(plan, parts) });
}

async function run(): Promise<void> {
  const options = parseReadFlags(job.flags);
  if (options.tags) throw new RingtideError("REQUEST_INVALID", "import an asset list with import-csv.sh --tags");
  let choices: ImportState["choices"] = {};
  const onChoices = (flag: keyof ImportState["choices"], names: readonly string[]): void => {
    choices = { ...choices, [flag]: names };
    report({ choices });
  };
  const onFailure = (error: RingtideError): never => {
    throw error;
  };
  const parts = { options, signal, say, onFailure, scratch: job.scratch, onChoices };
  await withTables([{ path: job.name, storedAt: job.storedAt }], parts, (tables) => read(tables, parts));
}

lowerThreadPriority();
parentPort?.on("message", receive);
try {
  await run();
  post({ kind: "ended", error: undefined });
} catch (thrown) {
  const { code, message, details } = asRingtideError(thrown);
  const isStop = signal.aborted && thrown === signal.reason;
  post({ kind: "ended", error: isStop ? undefined : { code, message: withoutName(message), details } });
}
