import type { ExpiredRows, Written } from "@ringtide/cluster";
import { hasCode, inTurns } from "@ringtide/common";
import type { HttpResponse } from "@ringtide/http";
import {
  addExpired,
  type ColumnsWritten,
  expiredIn,
  refusedIn,
  type SentRows,
  type SessionService,
  type SharedWrite,
  writtenRows,
} from "@ringtide/session";
import type { InsertStatement } from "@ringtide/sql";
import { countBits, typeName } from "@ringtide/tsfile";
import { type Call, DIALECT } from "./call.ts";
import { Fields } from "./fields.ts";
import type { Insert, Lot } from "./layouts.ts";
import { RejectedValues } from "./rejected-values.ts";
import { failure, success } from "./responses.ts";

const MAX_BODY_BYTES = 32 * 1024 * 1024;
/** An estimate of the memory of decoded rows, relative to their text. */
const MEMORY_FACTOR = 4;

/** What an insert has committed. */
interface Outcome {
  rows: number;
  points: number;
  expired: ExpiredRows | undefined;
}

type InsertReader = (fields: Fields, quotesKeywords: boolean) => Generator<void, Insert>;

/** Decodes an insert request and writes its rows. */
export async function insert(call: Call, read: InsertReader): Promise<HttpResponse> {
  const { writeGate } = call.caller.node.sessions;
  const body = await writeGate.receive(call.sender, () => call.request.text(MAX_BODY_BYTES));
  return writeGate.run(call.sender, body.length, () => insertBody(call, body, read));
}

function insertBody(call: Call, body: string, read: InsertReader): Promise<HttpResponse> {
  const { clock } = call.host;
  const { sessions } = call.caller.node;
  return write(call, body.length, async (numbered, outcome) => {
    const fields = await inTurns(clock, Fields.of(body));
    const { lots, isAligned, rejected } = await inTurns(clock, read(fields, sessions.quotesKeywords));
    for (const lot of lots) {
      let written = isAligned ? undefined : await writeBatch(sessions, numbered, lot);
      if (written === undefined) {
        const rows = lot.columns();
        const { session, nextRequest } = numbered;
        const { result, refused } = await sessions.insertColumns(session, rows, isAligned, nextRequest, {
          isExact: true,
        });
        written = { result, points: countPoints(rows, refused, rejected) };
      }
      outcome.rows += written.result?.affected ?? 0;
      outcome.points += written.points;
      outcome.expired = addExpired(outcome.expired, written.result?.expired);
    }
    return rejected;
  });
}

/** Returns undefined if the lot must be written as columns, which can be widened or left out one by one. */
async function writeBatch(
  sessions: SessionService,
  { session, nextRequest }: SharedWrite,
  { batch }: Lot,
): Promise<{ readonly result: Written | undefined; readonly points: number } | undefined> {
  if (batch === undefined) return undefined;
  try {
    const result = await sessions.insertNumbered(session, nextRequest(), { kind: "batch", batch });
    return { result, points: batch.formats.reduce((sum, { columns }) => sum + columns.length, 0) };
  } catch (error) {
    // Other groups may have written their rows. Writing those again changes nothing.
    if (hasCode(error, "TYPE_MISMATCH", "VALUE_OUT_OF_RANGE", "SERIES_LIMIT")) return undefined;
    throw error;
  }
}

/** IoTDB does not distinguish a value that is out of range from one of the wrong type. */
function reportedCodeOf({ code }: { readonly code: string }): "SERIES_LIMIT" | "TYPE_MISMATCH" {
  return code === "SERIES_LIMIT" ? code : "TYPE_MISMATCH";
}

/** Returns the number of points that were written, and adds the others to `rejected`. */
function countPoints(lot: readonly SentRows[], refused: ColumnsWritten["refused"], rejected: RejectedValues): number {
  const byPath = Map.groupBy(refused, ({ path }) => path);
  let points = 0;
  for (const { device, measurements, times, columns } of lot)
    for (const [i, { type, present }] of columns.entries()) {
      const count = present === undefined ? times.length : countBits(present, 0, times.length);
      const candidates = byPath.size > 0 ? byPath.get(`${device}.${measurements[i]}`) : undefined;
      const series = candidates?.find(({ have }) => have === undefined || have === typeName(type));
      if (series === undefined) points += count;
      else rejected.add(reportedCodeOf(series), count, () => series.message);
    }
  return points;
}

/** Executes an INSERT statement, with the same time limit and counters as the other inserts. */
export function insertStatement(call: Call, statement: InsertStatement, sql: string): Promise<HttpResponse> {
  const { sessions, cluster } = call.caller.node;
  return write(call, sql.length, async ({ session, nextRequest }, outcome) => {
    const rows = writtenRows(statement, cluster.time.nowTicks());
    const rejected = new RejectedValues();
    try {
      outcome.expired = (await sessions.insertRows(session, rows, statement.isAligned, nextRequest)).expired;
    } catch (error) {
      const refused = refusedIn(error);
      if (refused === undefined) throw error;
      for (const series of refused)
        rejected.add(reportedCodeOf(series), series.times?.size ?? rows.length, () => series.message);
      outcome.expired = expiredIn(error);
    }
    const sent = rows.reduce((sum, { values }) => sum + values.filter(({ kind }) => kind !== "null").length, 0);
    outcome.points = Math.max(0, sent - rejected.count);
    outcome.rows = outcome.points > 0 ? rows.length : 0;
    return rejected;
  });
}

/** Runs a write in the user's shared session. It is counted when it ends, even if the client has had a 503 by then. */
function write(
  { host: { calls, protocols }, caller: { node, principal, logInMs } }: Call,
  textLength: number,
  act: (write: SharedWrite, outcome: Outcome) => Promise<RejectedValues>,
): Promise<HttpResponse> {
  const { shared } = node.sessions;
  const sinceMs = calls.nowMs;
  const writing = shared.write(principal, { bytes: MEMORY_FACTOR * textLength, dialect: DIALECT }, async (numbered) => {
    const outcome: Outcome = { rows: 0, points: 0, expired: undefined };
    const rejected = await act(numbered, outcome).finally(() => protocols.written("rest", outcome.points));
    calls.inserted(sinceMs, outcome.rows);
    for (const [code, { count, example }] of rejected.byCode)
      protocols.refused("rest", code, count, example, [], "points");
    const notes = outcome.expired ? [node.sessions.expiredNote(numbered.session, outcome.expired)] : [];
    for (const note of notes) protocols.adjusted("rest", "expired", outcome.expired?.rows ?? 0, note);
    const error = rejected.error(outcome.points);
    if (error === undefined) return success(notes);
    calls.failed(error);
    return failure(error, 400, notes);
  });
  return shared.inTime(writing, logInMs);
}
