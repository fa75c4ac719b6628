import { asRingtideError, RingtideError, tenantOf } from "@ringtide/common";
import {
  type BatchInsert,
  type CheckedWrite,
  type DeviceSpan,
  decodeWrite,
  encodeCommand,
  type OwnSchema,
  type SharedInserts,
} from "@ringtide/engine";
import type { RowBatch } from "@ringtide/tsfile";
import type { GroupRequest } from "../base/request.ts";
import type { KnownTemplates } from "./first-use.ts";
import type { Effects } from "./schema-changes.ts";
import type { SeriesLimits } from "./series-limit.ts";

/** New series are validated without yielding. An insert with more such rows is declined, and validated in steps. */
const MAX_NEW_ROWS = 2000;

interface SiftRules {
  readonly schema: OwnSchema;
  /** The templates that an insert would activate, if it can. */
  readonly templates: KnownTemplates | undefined;
  readonly seriesLimits: SeriesLimits | undefined;
  readonly tenantsWithoutSpace: { has(tenant: string): boolean } | undefined;
  /** Validates an insert with new series. Undefined if such an insert needs a template or an alias. */
  readonly check: ((payload: Uint8Array) => CheckedWrite) | undefined;
}

/** The inserts that a leader accepts for a shared entry, out of those that it received. */
interface Sifted extends Effects {
  readonly taken: readonly BatchInsert<string | number>[];
  /** The position of each of them among the received inserts. */
  readonly places: readonly number[];
}

/** Validates the payload for a shared entry. */
export function readShared({ payload, numbered }: GroupRequest): SharedInserts {
  const { request, epoch, write } = decodeWrite(payload, numbered);
  if (write.kind === "insertBatches" && request === undefined) return { epoch, inserts: write.inserts };
  throw new RingtideError("FRAME_MALFORMED", "the inserts of a shared entry must have their own request ids");
}

/** Leaves out the inserts that would have to wait or be refused, and replaces the paths of known devices by their ids. */
export function siftInserts(inserts: readonly BatchInsert[], rules: SiftRules): Sifted {
  const taken: BatchInsert<string | number>[] = [];
  const places: number[] = [];
  const creates = new Set<string>();
  const { tenantsWithoutSpace } = rules;
  for (const [place, insert] of inserts.entries()) {
    const { batch } = insert;
    if (batch.devices.some((device) => activatesTemplate(device, rules))) continue;
    if (tenantsWithoutSpace && batch.devices.some((device) => tenantsWithoutSpace.has(tenantOf(device)))) continue;
    const newRows: number[] = [];
    const devices = batch.devices.map((path, row) => {
      const id = rules.schema.rowTargets.deviceIdOf(path, batch.layoutAt(row), batch.known[row]);
      if (id === undefined) newRows.push(row);
      return id ?? path;
    });
    if (newRows.length > 0 && insert.isConverted === true) continue;
    const created = newRows.length === 0 ? [] : createdBy(batch.select(newRows), rules);
    if (created === undefined) continue;
    for (const path of created) creates.add(path);
    taken.push({ ...insert, batch: batch.withDevices(devices) });
    places.push(place);
  }
  return { taken, places, spans: new TakenSpans(inserts, places), creates, deletes: [] };
}

function activatesTemplate(device: string, { templates, schema }: SiftRules): boolean {
  if (templates === undefined || (templates.setOn(device)?.template.series.length ?? 0) === 0) return false;
  return schema.factsOf(device)?.template === undefined;
}

/** Returns the devices that get new series, or undefined if the insert must be sent alone, which reports its error. */
function createdBy(batch: RowBatch, { check, seriesLimits }: SiftRules): Iterable<string> | undefined {
  if (check === undefined || batch.rows > MAX_NEW_ROWS) return undefined;
  if (seriesLimits !== undefined && batch.devices.some((device) => seriesLimits.rejects(device))) return undefined;
  try {
    return check(encodeCommand(undefined, { kind: "insertBatch", batch })).creates;
  } catch (error) {
    if (asRingtideError(error).code === "INTERNAL") throw error;
    return undefined;
  }
}

/** The rows of the accepted inserts. V8 builds an object literal with a computed key too slowly for every entry. */
class TakenSpans implements Iterable<DeviceSpan> {
  readonly #inserts: readonly BatchInsert[];
  readonly #places: readonly number[];

  constructor(inserts: readonly BatchInsert[], places: readonly number[]) {
    this.#inserts = inserts;
    this.#places = places;
  }

  *[Symbol.iterator](): Generator<DeviceSpan> {
    for (const place of this.#places) {
      const { batch } = this.#inserts[place] as BatchInsert;
      for (const [row, device] of batch.devices.entries()) {
        const time = batch.timeAt(row);
        yield { device, from: time, to: time };
      }
    }
  }
}
