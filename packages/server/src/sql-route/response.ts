/* Streams the result of a statement as an HTTP response. */

import { asRingtideError, type Clock, Pacer, type RingtideError } from "@ringtide/common";
import { type HttpResponse, notesHeader } from "@ringtide/http";
import { lossesOf, noteText } from "@ringtide/query";
import type { StatementResult } from "@ringtide/session";
import { type ColumnBatch, seriesTypeOf, typeName } from "@ringtide/tsfile";
import { type ResultShape, TextBuffer } from "@ringtide/tsfile/text";
import { formatOf, type ResultFormat, type ResultStyle } from "./formats.ts";

const FALLBACK_NOTE = "served by a replica that may be behind the leader";

export interface ResponseParts {
  /** See `summaryOfStatement`. */
  readonly summary?: string | undefined;
  readonly clock: Clock;
  readonly style: ResultStyle;
  /** False if the client asked for a read from any replica. */
  readonly notesFallback: boolean;
  /** Called for an error that comes too late for the status. */
  readonly onLateError: (error: RingtideError) => void;
}

export type RowsResult = Extract<StatementResult, { kind: "rows" }>;

export function shapeOf({ rows }: RowsResult): ResultShape {
  const columns = rows.columns.map((column) => ({ name: column.name, type: typeName(seriesTypeOf(column)) }));
  return { columns, hasTime: rows.hasTime };
}

/** Says whether the rows that were read so far may be stale. */
export function fallbackNotes({ served }: RowsResult): readonly string[] {
  return served() === "local" || served() === "replica" ? [FALLBACK_NOTE] : [];
}

/** Says whether the result omits series, or has rounded values in the rows that were read so far. */
export function inexactHeader({ rows }: RowsResult): Readonly<Record<string, string>> {
  return lossesOf(rows).length > 0 ? { "ringtide-inexact": "true" } : {};
}

/** Throws the errors that happen within the first piece of the result. */
export async function responseOf(result: StatementResult, parts: ResponseParts): Promise<HttpResponse> {
  if (result.kind === "done") {
    const { affected } = result;
    const notes = (result.notes ?? []).map(noteText);
    const { summary } = parts;
    const format = formatOf({ columns: [], hasTime: false }, parts.style);
    const headers = {
      "content-type": format.contentType,
      "ringtide-affected": String(affected),
      ...(summary !== undefined && { "ringtide-summary": summary }),
      ...notesHeader(notes),
    };
    return { status: 200, headers, body: format.head + format.end({ rows: 0, affected, summary, notes }) };
  }
  const { rows } = result;
  const format = formatOf(shapeOf(result), parts.style);
  const notes = () => [
    ...(parts.notesFallback ? fallbackNotes(result) : []),
    ...format.notes(),
    ...(rows.notes ?? []).map(noteText),
  ];
  const allNotes = () => [...notes(), ...(rows.finalNotes?.() ?? []).map(noteText)];
  const pieces = piecesOf(rows.batches, format, allNotes, new Pacer(parts.clock));
  const first = await pieces.next();
  const sent = first.done === true ? allNotes() : [...new Set([...notes(), ...lossesOf(rows).map(noteText)])];
  const headers = { "content-type": format.contentType, ...notesHeader(sent), ...inexactHeader(result) };
  if (first.done === true) return { status: 200, headers, body: first.value };
  const body = bodyOf(first.value, pieces, format, parts);
  const trailers = () => ({
    ...notesHeader(allNotes().filter((note) => !sent.includes(note))),
    ...inexactHeader(result),
  });
  return { status: 200, headers, body, trailers };
}

/** Yields full pieces, each valid until the next is requested, and returns the rest. Ending it early ends the query. */
async function* piecesOf(
  batches: AsyncIterable<ColumnBatch>,
  format: ResultFormat,
  notes: () => readonly string[],
  pacer: Pacer,
): AsyncGenerator<Uint8Array, Uint8Array> {
  const out = new TextBuffer();
  out.text(format.head);
  let rows = 0;
  for await (const batch of batches) {
    const writer = format.rowsOf(batch);
    for (let row = 0; row < batch.rows; ) {
      row = writer.write(out, row, batch.rows);
      if (pacer.isDue) await pacer.pace();
      if (out.isFull) yield out.take();
    }
    rows += batch.rows;
  }
  out.text(format.end({ rows, affected: undefined, notes: notes() }));
  return out.take();
}

function bodyOf(
  first: Uint8Array,
  pieces: AsyncGenerator<Uint8Array, Uint8Array>,
  format: ResultFormat,
  { onLateError }: ResponseParts,
): AsyncIterable<string | Uint8Array> {
  async function* all(): AsyncGenerator<string | Uint8Array> {
    try {
      yield first;
      const rest = yield* pieces;
      if (rest.length > 0) yield rest;
    } catch (thrown) {
      const error = asRingtideError(thrown);
      onLateError(error);
      yield format.failure(error);
      if (format.cutsOnFailure) throw error;
    }
  }
  const body = all();
  // A generator that was never started, as for HEAD, cannot pass on its end to the query.
  const iterator: AsyncIterator<string | Uint8Array> = {
    next: () => body.next(),
    return: async () => {
      await pieces.return(first);
      return body.return(undefined);
    },
  };
  return { [Symbol.asyncIterator]: () => iterator };
}
