import { RingtideError } from "@ringtide/common";
import {
  decodeWrite,
  encodeCommand,
  hasSeriesOf,
  type OwnSchema,
  type PlainInsert,
  plainInsertBytes,
} from "@ringtide/engine";
import { MAX_PLAIN_BYTES, type PlainRow } from "@ringtide/tsfile";
import type { Applied } from "../base/request.ts";
import type { KnownTemplates } from "./first-use.ts";

/** What a leader takes of the plain inserts that it was sent. */
export interface Sifted {
  readonly epoch: number;
  readonly taken: readonly PlainInsert[];
  /** The entry with `taken`. */
  readonly payload: Uint8Array;
  /** The answer for all that were sent, from that for `taken`. */
  readonly answer: (applied: Applied) => Applied;
}

/**
 * Keeps out of the log what would be declined there, and rows that make their device use a template. FRAME_MALFORMED when
 * the payload has anything but plain inserts. Without `templates`, no insert begins to use one.
 */
export function siftPlain(sent: Uint8Array, schema: OwnSchema, templates: KnownTemplates | undefined): Sifted {
  const { request, epoch, write } = decodeWrite(sent);
  if (write.kind !== "insertPlain" || request !== undefined || bytesOf(write.inserts) > MAX_PLAIN_BYTES)
    throw new RingtideError("FRAME_MALFORMED", `plain inserts have own requests, and ${MAX_PLAIN_BYTES} bytes at most`);
  const beginsUse = ({ device }: PlainRow) =>
    templates?.isEmpty === false &&
    (templates.setOn(device)?.template.series.length ?? 0) > 0 &&
    schema.factsOf(device)?.template === undefined;
  const isTaken = ({ rows }: PlainInsert) => rows.every((row) => hasSeriesOf(schema, row) && !beginsUse(row));
  const { inserts } = write;
  const taken = inserts.filter(isTaken);
  if (taken.length === inserts.length) return { epoch, taken, payload: sent, answer: (applied) => applied };
  const answer = (applied: Applied): Applied => {
    const declined = new Set(applied.declined);
    const written = new Set(taken.filter((_, i) => !declined.has(i)));
    return { ...applied, declined: inserts.flatMap((insert, i) => (written.has(insert) ? [] : [i])) };
  };
  return { epoch, taken, payload: encodeCommand(undefined, { kind: "insertPlain", inserts: taken }, epoch), answer };
}

/** The most that any of them take together, whichever are left out. */
function bytesOf(inserts: readonly PlainInsert[]): number {
  return inserts.reduce((sum, insert) => sum + plainInsertBytes(insert), 0);
}
