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

/** The plain inserts that a leader accepts out of those that it received. */
export interface Sifted {
  readonly epoch: number;
  readonly taken: readonly PlainInsert[];
  /** The log entry for `taken`. */
  readonly payload: Uint8Array;
  /** Maps the result for `taken` to a result for all received inserts. */
  readonly answer: (applied: Applied) => Applied;
}

/**
 * Filters out inserts that `apply` would decline, and those that would activate a template. Without `templates`, no
 * insert activates one. Throws FRAME_MALFORMED if the payload has anything but plain inserts.
 */
export function siftPlain(sent: Uint8Array, schema: OwnSchema, templates: KnownTemplates | undefined): Sifted {
  const { request, epoch, write } = decodeWrite(sent);
  if (write.kind !== "insertPlain" || request !== undefined || bytesOf(write.inserts) > MAX_PLAIN_BYTES)
    throw new RingtideError(
      "FRAME_MALFORMED",
      `plain inserts must have their own request ids and at most ${MAX_PLAIN_BYTES} bytes`,
    );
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

/** Returns an upper bound on the encoded size of any subset of the inserts. */
function bytesOf(inserts: readonly PlainInsert[]): number {
  return inserts.reduce((sum, insert) => sum + plainInsertBytes(insert), 0);
}
