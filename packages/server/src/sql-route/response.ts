/* Streams the result of a statement as an HTTP response. */

import { asRingtideError, type Clock, Pacer, type RingtideError } from "@ringtide/common";
import { type HttpResponse, notesHeader } from "@ringtide/http";
import { lossesOf, noteText } from "@ringtide/query";
import type { StatementResult } from "@ringtide/session";
import { seriesTypeOf, typeName } from "@ringtide/tsfile";
import type { ResultShape } from "@ringtide/tsfile/text";
import { type ResultEncoding, type ResultStyle, textEncoding } from "./formats.ts";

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
  const pacer = new Pacer(parts.clock);
  if (result.kind === "done") {
    const { affected } = result;
    const notes = (result.notes ?? []).map(noteText);
    const { summary } = parts;
    const format = await encodingOf({ columns: [], hasTime: false }, parts.style);
    const headers = {
      "content-type": format.contentType,
      "ringtide-affected": String(affected),
      ...(summary !== undefined && { "ringtide-summary": summary }),
      ...notesHeader(notes),
    };
    const { value } = await format.pieces([], () => ({ rows: 0, affected, summary, notes }), pacer).next();
    return { status: 200, headers, body: value };
  }
  const { rows } = result;
  const encoding = encodingOf(shapeOf(result), parts.style);
  const format = encoding instanceof Promise ? await encoding : encoding;
  const notes = () => [
    ...(parts.notesFallback ? fallbackNotes(result) : []),
    ...format.notes(),
    ...(rows.notes ?? []).map(noteText),
  ];
  const allNotes = () => [...notes(), ...(rows.finalNotes?.() ?? []).map(noteText)];
  const pieces = format.pieces(
    rows.batches,
    (count) => ({ rows: count, affected: undefined, notes: allNotes() }),
    pacer,
  );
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

/** Only a request for Arrow loads its library. */
function encodingOf(shape: ResultShape, style: ResultStyle): ResultEncoding | Promise<ResultEncoding> {
  return style.format === "arrow"
    ? import("./arrow.ts").then(({ arrowEncoding }) => arrowEncoding(shape, style))
    : textEncoding(shape, style);
}

function bodyOf(
  first: Uint8Array,
  pieces: AsyncGenerator<Uint8Array, Uint8Array>,
  format: ResultEncoding,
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
