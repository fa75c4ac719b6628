import { MIN_TIME } from "@ringtide/tsfile";
import type { DevicesRequest } from "../scans.ts";
import type { Deletion } from "../sources/source.ts";
import { type CapturedDevice, type ReadableReplica, storedTimesOf } from "./device-queue.ts";
import { DEVICES_PER_STEP, Selection } from "./selection.ts";

const NO_DELETIONS: readonly Deletion[] = [];
const NO_FLOORS = new Uint32Array(0);

/** The TTLs and deletions of a selection's devices. */
export class HiddenPoints {
  /** The times before which points have expired. If there are several, each device has the position of its own. */
  floors: readonly bigint[] = [MIN_TIME];
  floorOf: Uint32Array = NO_FLOORS;
  /** By position, for the devices that have any. */
  readonly deletions = new Map<number, readonly Deletion[]>();

  /**
   * Selects all devices of a request, and may pause meanwhile. The result is the state at its return, so the caller must
   * take the files and memtables in the same step.
   */
  static *ofRequest(replica: ReadableReplica, request: DevicesRequest): Generator<undefined, Selected> {
    const { schema, deletions } = replica.state;
    const ids = schema.idsOf(request.devices);
    const hidden = new HiddenPoints();
    const hasFloors = hidesRows(replica, request);
    if (hasFloors) yield* hidden.#findFloors(replica, request, ids);
    const selection = yield* Selection.of(schema, ids, request.seriesOf);
    // An expired row may have arrived during a pause.
    if (!hasFloors && hidesRows(replica, request)) Array.from(hidden.#findFloors(replica, request, ids));
    for (const id of deletions.devices())
      for (const at of selection.listingsOf(id)) hidden.deletions.set(at, deletions.of(id));
    return { selection, hidden };
  }

  *#findFloors({ state }: ReadableReplica, { floors = [] }: DevicesRequest, ids: Uint32Array): Generator<undefined> {
    const ttls = state.schema.table.ttlClasses(floors);
    const floorOf = new Uint32Array(ids.length);
    for (let from = 0; from < ids.length; from += DEVICES_PER_STEP) {
      if (from > 0) yield;
      const to = Math.min(ids.length, from + DEVICES_PER_STEP);
      for (let at = from; at < to; at++) floorOf[at] = ttls.of(ids[at] as number) + 1;
    }
    const all = [MIN_TIME, ...floors.map(({ from }) => from)];
    const first = floorOf[0] ?? 0;
    let alike = 0;
    while (alike < floorOf.length && floorOf[alike] === first) alike++;
    this.floors = alike === floorOf.length ? all.slice(first, first + 1) : all;
    this.floorOf = floorOf;
  }

  static ofDevices(devices: readonly CapturedDevice[]): Selected {
    const hidden = new HiddenPoints();
    const floors: bigint[] = [];
    hidden.floorOf = new Uint32Array(devices.length);
    for (let at = 0; at < devices.length; at++) {
      const { from, deletions } = devices[at] as CapturedDevice;
      const floor = floors.lastIndexOf(from);
      hidden.floorOf[at] = floor >= 0 ? floor : floors.push(from) - 1;
      if (deletions.length > 0) hidden.deletions.set(at, deletions);
    }
    if (floors.length > 0) hidden.floors = floors;
    return { selection: Selection.ofDevices(devices), hidden };
  }

  floorAt(at: number): bigint {
    return this.floors[this.floors.length === 1 ? 0 : (this.floorOf[at] as number)] as bigint;
  }

  get hasDeletions(): boolean {
    return this.deletions.size > 0;
  }

  deletionsOf(at: number): readonly Deletion[] {
    return (this.deletions.size > 0 && this.deletions.get(at)) || NO_DELETIONS;
  }
}

/** The state of some devices at one moment, apart from their rows. */
export interface Selected {
  readonly selection: Selection;
  readonly hidden: HiddenPoints;
}

/** False if no stored row in the range has expired. */
function hidesRows(replica: ReadableReplica, { floors = [], range }: DevicesRequest): boolean {
  const earliest = storedTimesOf(replica)?.from ?? MIN_TIME;
  return floors.some(({ from }) => from > range.from && from > earliest);
}
