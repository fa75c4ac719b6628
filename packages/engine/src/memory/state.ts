import { ByteReader, ByteWriter, isErrorCode, type Pacer, type RequestId, type SlotStrategy } from "@ringtide/common";
import type { DataType, EncoderVersion } from "@ringtide/tsfile";
import type { ApplyOutcome, ReplaceFileCommand, Series, SeriesProperties } from "../api.ts";
import type { FeedUpdate } from "../feeds/feed.ts";
import { type FeedChanges, FeedTable } from "../feeds/feed-table.ts";
import { type ChangedOrigin, Origins } from "../feeds/origins.ts";
import { type PropertyHistory, pruned, recordChange } from "../property-history.ts";
import { hasOnlyBirthUnit } from "../schema/birth-units.ts";
import { type Creations, shownFormat } from "../schema/creations.ts";
import { type Device, Schema } from "../schema/schema.ts";
import { type Deletion, Deletions, type SeriesIds } from "../sources/source.ts";
import type { HistoryChanges } from "../store/change-records.ts";
import type { Compaction, DeviceChange, StoredDevice } from "../store/records.ts";
import type { StoredState } from "../store/store.ts";
import { History } from "./history.ts";
import { Horizons } from "./horizons.ts";
import { MarkedDeletions } from "./marked-deletions.ts";
import type { Marks } from "./marks.ts";
import { Memtable } from "./memtable.ts";

export interface RequestTableLimits {
  /** The maximum number of sessions. Beyond it, the least recently used session expires. */
  readonly maxSessions: number;
  /** The maximum number of outcomes per session. Beyond it, the oldest one is dropped. */
  readonly maxOutcomes: number;
  /** The maximum number of outcomes in total. Beyond it, the least recently used session expires. */
  readonly maxOutcomesInAll: number;
}

/** The maximum number of outcomes that a group remembers per session. */
export const MAX_OUTCOMES = 1024;

const REQUEST_TABLE_LIMITS: RequestTableLimits = {
  maxSessions: 10_000,
  maxOutcomes: MAX_OUTCOMES,
  maxOutcomesInAll: 262_144,
};

interface SessionRecord {
  /** Sequences up to this one are duplicates: the client acknowledged the response, or the outcome was dropped. */
  floor: number;
  /** A retry with a sequence below this one may have been applied before the session expired here. */
  doubtBelow: number;
  /** The outcomes by sequence, in log order. */
  readonly outcomes: Map<number, ApplyOutcome>;
}

const TABLE_VERSION = 1;

/** An encoded request table, with the byte ranges of its error messages, which digests must skip. */
export interface EncodedRequests {
  readonly bytes: Uint8Array;
  readonly texts: readonly { readonly from: number; readonly to: number }[];
}

/**
 * Deduplicates retried writes, so that each request takes effect only once. Only log entries change the table, in log
 * order, so it is the same on every replica. Sessions are ordered by their last use in the log.
 */
export class RequestTable {
  readonly #limits: RequestTableLimits;
  readonly #sessions = new Map<number, SessionRecord>();
  /** The last record of `#sessions`, if it is known. Moving it there again would make the map rebuild its table. */
  #newest: SessionRecord | undefined;
  #outcomeCount = 0;
  #hasExpired = false;

  constructor(limits: RequestTableLimits = REQUEST_TABLE_LIMITS) {
    this.#limits = limits;
  }

  get sessionCount(): number {
    return this.#sessions.size;
  }

  /**
   * Returns the outcome of `request`. For a new request, calls `perform` and remembers the outcome. A duplicate gets
   * the remembered outcome, or OUTCOME_UNKNOWN if that was dropped. Call it once per log entry, in log order.
   */
  once(request: RequestId | undefined, perform: () => ApplyOutcome): ApplyOutcome {
    if (request === undefined) return perform();
    const session = this.#use(request);
    if (session === undefined) return unknown(request);
    this.#forgetAcknowledged(session, request.acknowledged);
    const known = session.outcomes.get(request.sequence);
    if (known !== undefined) return known;
    const mayBeApplied = request.retry && request.sequence < session.doubtBelow;
    if (request.sequence <= session.floor || mayBeApplied) return unknown(request);
    const outcome = perform();
    session.outcomes.set(request.sequence, outcome);
    this.#outcomeCount++;
    this.#shrink(session);
    return outcome;
  }

  /** True when `once` would call `perform`. False for a duplicate. */
  isNew({ session: id, sequence, acknowledged, retry }: RequestId): boolean {
    const session = this.#sessions.get(id);
    if (session === undefined) return !(this.#hasExpired && retry);
    if (session.outcomes.has(sequence) || sequence <= Math.max(session.floor, acknowledged)) return false;
    return !(retry && sequence < session.doubtBelow);
  }

  /** Returns the session's record and marks it as used. Undefined for a retry whose session may have expired. */
  #use(request: RequestId): SessionRecord | undefined {
    const known = this.#sessions.get(request.session);
    if (known !== undefined) {
      if (known === this.#newest) return known;
      this.#sessions.delete(request.session);
      this.#sessions.set(request.session, known);
      this.#newest = known;
      return known;
    }
    if (this.#hasExpired && request.retry) return undefined;
    const session = { floor: 0, doubtBelow: this.#hasExpired ? request.sequence : 0, outcomes: new Map() };
    this.#sessions.set(request.session, session);
    this.#newest = session;
    if (this.#sessions.size > this.#limits.maxSessions) this.#expireOldest();
    return session;
  }

  #forgetAcknowledged(session: SessionRecord, acknowledged: number): void {
    if (acknowledged <= session.floor) return;
    session.floor = acknowledged;
    for (const sequence of session.outcomes.keys())
      if (sequence <= acknowledged && session.outcomes.delete(sequence)) this.#outcomeCount--;
  }

  #shrink(session: SessionRecord): void {
    if (session.outcomes.size > this.#limits.maxOutcomes) {
      const [oldest] = session.outcomes.keys();
      if (oldest !== undefined && session.outcomes.delete(oldest)) {
        this.#outcomeCount--;
        session.floor = Math.max(session.floor, oldest);
      }
    }
    while (this.#outcomeCount > this.#limits.maxOutcomesInAll && this.#sessions.size > 1) this.#expireOldest();
  }

  #expireOldest(): void {
    for (const [id, session] of this.#sessions) {
      this.#sessions.delete(id);
      this.#outcomeCount -= session.outcomes.size;
      this.#hasExpired = true;
      return;
    }
  }

  /** Encodes the whole table. The bytes are the same on every replica that has applied the same entries. */
  encode(): Uint8Array {
    return this.encodeWithTexts().bytes;
  }

  encodeWithTexts(): EncodedRequests {
    const texts: EncodedRequests["texts"][number][] = [];
    const writer = new ByteWriter(64 + this.#sessions.size * 32 + this.#outcomeCount * 20);
    writer
      .u8(TABLE_VERSION)
      .u8(this.#hasExpired ? 1 : 0)
      .u32(this.#sessions.size);
    for (const [id, { floor, doubtBelow, outcomes }] of this.#sessions) {
      writer.u53(id).u53(floor).u53(doubtBelow).u32(outcomes.size);
      for (const [sequence, outcome] of outcomes) {
        writer.u53(sequence).u8(outcome.ok ? 1 : 0);
        if (outcome.ok) writer.u53(outcome.affected);
        else {
          const from = writer.text(outcome.code).length;
          texts.push({ from, to: writer.text(outcome.message).length });
        }
      }
    }
    return { bytes: writer.finish(), texts };
  }

  /** Decodes the output of `encode`. Throws FRAME_MALFORMED for anything else. */
  static decode(bytes: Uint8Array, limits: RequestTableLimits = REQUEST_TABLE_LIMITS): RequestTable {
    const reader = new ByteReader(bytes, "request table");
    if (reader.u8() !== TABLE_VERSION) reader.fail("unknown version");
    const table = new RequestTable(limits);
    table.#hasExpired = reader.u8() === 1;
    const sessionCount = reader.count(28);
    for (let i = 0; i < sessionCount; i++) {
      const id = reader.u53();
      const session: SessionRecord = { floor: reader.u53(), doubtBelow: reader.u53(), outcomes: new Map() };
      const outcomeCount = reader.count(17);
      for (let j = 0; j < outcomeCount; j++) session.outcomes.set(reader.u53(), readOutcome(reader));
      table.#outcomeCount += session.outcomes.size;
      table.#sessions.set(id, session);
    }
    reader.end();
    return table;
  }
}

function readOutcome(reader: ByteReader): ApplyOutcome {
  if (reader.u8() === 1) return { ok: true, affected: reader.u53() };
  const code = reader.text();
  if (!isErrorCode(code)) reader.fail(`unknown error code '${code}'`);
  return { ok: false, code, message: reader.text() };
}

/** It must not name the session: whoever knows an id can use up its request numbers, and listeners share ids among users. */
function unknown(request: RequestId): ApplyOutcome {
  return {
    ok: false,
    code: "OUTCOME_UNKNOWN",
    message: `request ${request.sequence} arrived too late: its outcome is no longer remembered`,
  };
}

/** A damaged file that the next checkpoint replaces. */
export interface FileReplacement extends Pick<ReplaceFileCommand, "file" | "by"> {
  readonly index: number;
}

/** The changes since the previous FLUSH, frozen at the moment when a FLUSH is applied. */
export interface Captured {
  readonly memtable: Memtable;
  /** The encoder version for this file's new blocks, and for later ones. */
  readonly encoderVersion: EncoderVersion;
  /** See `FileInput.keepsIntegers`. */
  readonly keepsIntegers: boolean;
  readonly nextIds: { readonly device: number; readonly series: number };
  readonly devices: readonly DeviceChange[];
  readonly addedDeletions: readonly Deletion[];
  readonly marked: MarkedDeletions;
  readonly compactions: readonly Compaction[];
  readonly replacements: readonly FileReplacement[];
  readonly requests: EncodedRequests;
  readonly feeds: FeedChanges;
  readonly origins: readonly ChangedOrigin[];
  readonly history: HistoryChanges;
}

/** A device as it was at a FLUSH. Its series are made only when they are encoded, because a whole fleet may be new. */
class CapturedDevice implements StoredDevice {
  readonly id: number;
  readonly path: string;
  readonly isAligned: boolean;
  readonly alteredAt: number | undefined;
  readonly history: PropertyHistory | undefined;
  readonly #series: () => readonly Series[];

  constructor(device: Device, history: PropertyHistory | undefined) {
    this.id = device.id;
    this.path = device.path;
    this.isAligned = device.isAligned;
    this.alteredAt = device.alteredAt;
    this.history = history;
    this.#series = device.captureSeries();
  }

  get series(): readonly Series[] {
    return this.#series();
  }
}

/** Holds the in-memory part of a replica's state. It changes only when entries are applied. */
export class ReplicaState {
  readonly schema: Schema;
  readonly requests: RequestTable;
  readonly deletions = new Deletions();
  readonly feeds: FeedTable;
  readonly origins: Origins;
  readonly history: History;
  readonly horizons = new Horizons();
  readonly marks: Marks;
  #memtable: Memtable;
  #flushIndex: number;
  /** The devices whose schema changed since the last FLUSH. */
  #changedDevices: Device[] = [];
  #addedDeletions: Deletion[] = [];
  #marked = new MarkedDeletions();
  #compactions: Compaction[] = [];
  #replacements: FileReplacement[] = [];

  private constructor(strategy: SlotStrategy, stored: StoredState, marks: Marks) {
    this.marks = marks;
    this.#memtable = new Memtable(stored.checkpoint.encoderVersion, undefined, marks);
    this.#flushIndex = stored.checkpoint.index;
    this.schema = new Schema(strategy);
    this.schema.restoreNextIds({ device: stored.checkpoint.nextDeviceId, series: stored.checkpoint.nextSeriesId });
    this.origins = new Origins(stored.origins);
    this.history = new History(stored.history);
    this.feeds = new FeedTable(stored.feeds, stored.keptDeletions, undefined, this.history);
    this.requests = stored.requests === undefined ? new RequestTable() : RequestTable.decode(stored.requests);
  }

  /** Yields to the event loop, because a running node opens a replica after a snapshot or a split. */
  static async restore(strategy: SlotStrategy, stored: StoredState, marks: Marks, pacer: Pacer): Promise<ReplicaState> {
    const state = new ReplicaState(strategy, stored, marks);
    for await (const { id, path, series, isAligned, alteredAt, history } of stored.devices) {
      state.schema.restore(id, path, series, isAligned, alteredAt, history);
      if (pacer.isDue) await pacer.pace();
    }
    for (const deletion of stored.deletions) {
      state.deletions.add(deletion);
      if (pacer.isDue) await pacer.pace();
    }
    for await (const horizon of stored.horizons) {
      state.horizons.restore(horizon);
      if (pacer.isDue) await pacer.pace();
    }
    return state;
  }

  get memtable(): Memtable {
    return this.#memtable;
  }

  get marked(): MarkedDeletions {
    return this.#marked;
  }

  /** The log index of the last FLUSH that was applied, or 0. Its file may not be written yet. */
  get flushIndex(): number {
    return this.#flushIndex;
  }

  /** True if nothing has happened to the device since the last FLUSH, and removing it would lose nothing that a user has set. */
  mayExpire(device: Device): boolean {
    if (device.isChanged || device.isAligned || device.template !== undefined) return false;
    if (device.hasProperties && !device.series().every(hasOnlyBirthUnit)) return false;
    return !this.#memtable.has(device.id);
  }

  /** True if the device has nothing that an insert would not create again. */
  isPlain(device: Device): boolean {
    return !device.isAligned && !device.hasProperties && device.template === undefined;
  }

  /** Applies the feed update of the FLUSH at `index`, both to this group's feeds and to its import origins. */
  flushFeeds(index: number, update: FeedUpdate): void {
    this.feeds.flush(index, update, this.schema.nextIds.series);
    for (const feed of update.gone) this.origins.forget(feed);
  }

  /** Creates the planned series. Returns their number. */
  create(creations: Creations): number {
    return creations.commit(this.#noteChanged);
  }

  readonly #noteChanged = (device: Device): void => {
    if (!device.isChanged) this.#changedDevices.push(device);
    device.isChanged = true;
  };

  /** Replaces all properties of a series. With `isTracked`, the previous ones are recorded for sync. */
  changeSeries(device: Device, series: Series, properties: SeriesProperties, isTracked = false): void {
    this.schema.change(device, series, properties);
    this.#noteAltered(device, isTracked ? series : undefined);
  }

  /** Changes these series of a device to a wider type. */
  widenSeries(device: Device, ids: ReadonlySet<number>, type: DataType): void {
    const before = device.series();
    // Not every encoding of integers is valid for DOUBLE.
    const { encoding } = shownFormat({ type });
    this.#memtable.sealRowsOf(device.id);
    this.schema.replace(
      device,
      before.map((one) =>
        ids.has(one.id) ? { ...one, type, encoding, widenedFrom: one.widenedFrom ?? one.type } : one,
      ),
    );
    for (const one of before) if (ids.has(one.id)) this.#noteAltered(device, one);
  }

  markDevice(device: Device, isAligned: boolean): void {
    if (device.isAligned === isAligned) return;
    device.isAligned = isAligned;
    this.#noteAltered(device);
  }

  /** `before` is the series before the change, if the change is tracked. */
  #noteAltered(device: Device, before?: Series): void {
    this.#noteChanged(device);
    // A consumer that has received nothing yet will get all series anyway.
    if (!this.feeds.keepsDeletions) return;
    const history = device.history ?? { untrackedAt: device.alteredAt, bySeries: new Map() };
    const at = this.schema.noteAltered(device);
    device.history = before === undefined ? undefined : history;
    if (before !== undefined) recordChange(history, before, at, Math.max(...this.feeds.seriesPositions));
  }

  deleteSeries(device: Device, ids: SeriesIds): void {
    this.schema.remove(device, ids);
    this.#noteChanged(device);
  }

  deletePoints(device: Device, points: Omit<Deletion, "nth">): void {
    const isFirst = device.deletedAt < points.index;
    const deletion = isFirst ? points : { ...points, nth: this.deletions.countOf(points.index, device.id) };
    device.deletedAt = points.index;
    this.deletions.add(deletion);
    this.#addedDeletions.push(deletion);
  }

  /** The compactions since the last FLUSH. */
  get compactions(): readonly Compaction[] {
    return this.#compactions;
  }

  /** Schedules a compaction, which runs once the next checkpoint is durable. */
  compact({ feedPosition = 0, ...compaction }: Compaction): void {
    // The proposer may not have known the newest feed position, and files must never be compacted across one.
    if (compaction.inputs.length > 1 && feedPosition !== this.feeds.newestPosition) return;
    this.#compactions.push(this.schema.hasWidenedInt64 ? { ...compaction, keepsIntegers: true } : compaction);
  }

  /** The replacements of damaged files since the last FLUSH. */
  get replacements(): readonly FileReplacement[] {
    return this.#replacements;
  }

  replaceFile(replacement: FileReplacement): void {
    this.#replacements.push(replacement);
    this.history.lose("lostFile", replacement.index);
  }

  /** Applies the FLUSH at `index`: returns all changes since the last one and starts a new memtable. */
  capture(encoderVersion: EncoderVersion, index: number): Captured {
    const captured: Captured = {
      memtable: this.#memtable,
      encoderVersion,
      keepsIntegers: this.schema.hasWidenedInt64,
      nextIds: this.schema.nextIds,
      devices: this.#changedDevices.map((device) => this.#changeOf(device)),
      addedDeletions: this.#addedDeletions,
      marked: this.#marked,
      compactions: this.#compactions,
      replacements: this.#replacements,
      requests: this.requests.encodeWithTexts(),
      feeds: this.feeds.capture(),
      origins: this.origins.capture(),
      history: { history: this.history.capture(), horizons: this.horizons.capture() },
    };
    this.#memtable = new Memtable(encoderVersion, undefined, this.marks);
    this.#flushIndex = index;
    this.#changedDevices = [];
    this.#addedDeletions = [];
    this.#marked = new MarkedDeletions();
    this.#compactions = [];
    this.#replacements = [];
    return captured;
  }

  #changeOf(device: Device): DeviceChange {
    const { id, isGone } = device;
    device.isChanged = false;
    if (isGone) return { id, isGone };
    const history = device.history && pruned(device.history, device.series(), this.feeds.seriesPositions);
    // The record is written later, and must not see later changes.
    device.history = history && { ...history, bySeries: new Map(history.bySeries) };
    return new CapturedDevice(device, history);
  }
}
