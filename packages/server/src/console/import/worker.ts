/* The entry point of the thread that previews or imports one file. Only this thread loads the importer. */

import { parentPort, workerData } from "node:worker_threads";
import {
  firstLinesOf,
  type ImportSession,
  importTable,
  type Preview,
  parseReadFlags,
  previewTable,
  type Table,
  type TextFile,
  withTable,
} from "@ringtide/bulk/csv";
import { bindStatement } from "@ringtide/client/internal";
import { asRingtideError, assert, type Deferred, deferred, type Precision, RingtideError } from "@ringtide/common";
import { lowerThreadPriority } from "@ringtide/common/node";
import type { ImportPreview, ImportState } from "@ringtide/proto";
import { formatTimestamp } from "@ringtide/sql";
import type { ClusterCall, ClusterResult, FromThread, Job, ToThread } from "./messages.ts";

const PROGRESS_MS = 200;
const MAX_NOTICES = 100;
const MAX_SERIES = 200;
const FIRST_LINES = 100;

const job = workerData as Job;
const precision = job.cluster.precision as Precision;
const stop = new AbortController();
const { signal } = stop;
const calls = new Map<number, Deferred<ClusterResult>>();
const notices: string[] = [];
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
    const sql = typeof statement === "string" ? statement : bindStatement(statement, precision);
    const { columns = [], rows = [] } = await ask({ sql });
    const all = rows.map((values) => ({ values }));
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
  return text.replace(`${job.name}: `, "");
}

function say(line: string): void {
  if (notices.length > MAX_NOTICES) return;
  notices.push(notices.length === MAX_NOTICES ? "further notices are not shown" : withoutName(line));
  report({ notices });
}

function previewOf({ series, hasMoreSeries, range, ...rest }: Preview): ImportPreview {
  return {
    ...rest,
    series: series.slice(0, MAX_SERIES),
    hasMoreSeries: hasMoreSeries || series.length > MAX_SERIES,
    range: range && {
      from: String(range.from),
      to: String(range.to),
      dates: [range.from, range.to].map((time) => formatTimestamp(time, precision, rest.zone)),
    },
    noticeCount: notices.length,
  };
}

async function read(table: Table): Promise<void> {
  const passed = (bytes: number, isWriting: boolean): void => {
    if (performance.now() < nextProgressMs) return;
    nextProgressMs = performance.now() + PROGRESS_MS;
    report({ progress: { bytes, totalBytes: table.sizeBytes, isWriting } });
  };
  // Unlike a script, the page has no exit code to keep, so marks are null for existing series too.
  const parts = { session, signal, say, passed, defaults: { ...job.defaults, hasNullMarks: true } as const };
  if (job.step === "preview") {
    const opened = async (file: TextFile): Promise<void> => report({ lines: await firstLinesOf(file, FIRST_LINES) });
    report({ preview: previewOf(await previewTable(table, { ...parts, opened })) });
    return;
  }
  const result = await importTable(table, {
    ...parts,
    rejectsPath: job.rejectsPath,
    first: job.first,
    reached: async (place) => {
      post({ kind: "reached", place });
      if (place.rejectedBytes > job.scratch.maxBytes)
        throw new RingtideError("DISK_FULL", "the node has no room for more rejected rows: import with import-csv.sh");
    },
  });
  report({ result });
}

async function run(): Promise<void> {
  const options = parseReadFlags(job.flags);
  if (options.tags) throw new RingtideError("REQUEST_INVALID", "import an asset list with import-csv.sh --tags");
  let choices: ImportState["choices"] = {};
  const onChoices = (flag: keyof ImportState["choices"], names: readonly string[]): void => {
    choices = { ...choices, [flag]: names };
    report({ choices });
  };
  await withTable(job.name, { options, signal, say, storedAt: job.storedAt, scratch: job.scratch, onChoices }, read);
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
