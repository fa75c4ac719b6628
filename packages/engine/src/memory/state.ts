import { ByteReader, ByteWriter, isErrorCode, type RequestId, type SlotStrategy } from "@ringtide/common";
import type { EncoderVersion } from "@ringtide/tsfile";
import type { ApplyOutcome, ReplaceFileCommand, Series, SeriesProperties } from "../api.ts";
import type { FeedUpdate } from "../feeds/feed.ts";
import { type FeedChanges, FeedTable } from "../feeds/feed-table.ts";
import { type ChangedOrigin, Origins } from "../feeds/origins.ts";
import { pruned, recordChange } from "../property-history.ts";
import type { Creations } from "../schema/creations.ts";
import { type Device, Schema } from "../schema/schema.ts";
import { type Deletion, Deletions } from "../sources/source.ts";
import type { Compaction, StoredDevice } from "../store/records.ts";
import type { StoredState } from "../store/store.ts";
import { Memtable } from "./memtable.ts";

export interface RequestTableLimits {
  /** The most sessions to remember. Above it, the least recently used session expires. */
  readonly maxSessions: number;
  /** The most outcomes to remember for a session. Above it, the oldest one is dropped. */
  readonly maxOutcomes: number;
  /** The most outcomes to remember for all sessions. Above it, the least recently used session expires. */
  readonly maxOutcomesInAll: number;
}

/** The most outcomes that a group remembers of a session. */
export const MAX_OUTCOMES = 1024;

const REQUEST_TABLE_LIMITS: RequestTableLimits = {
  maxSessions: 10_000,
  maxOutcomes: MAX_OUTCOMES,
  maxOutcomesInAll: 262_144,
};

interface SessionRecord {
  /** No sequence up to this one is new: the client has acknowledged its answer, or its outcome was dropped. */
  floor: number;
  /** A retry with a sequence below this one may have been applied before the session expired here. */
  doubtBelow: number;
  /** By sequence, in log order. */
  readonly outcomes: Map<number, ApplyOutcome>;
}

const TABLE_VERSION = 1;

/** A request table as bytes, and where in them the texts of refusals are. */
export interface EncodedRequests {
  readonly bytes: Uint8Array;
  readonly texts: readonly { readonly from: number; readonly to: number }[];
}

/**
 * Makes repeated requests take effect only once. The table is part of a replicated state: only log entries change it,
 * in their order, so it is the same on every replica. Sessions are in the order of their last use in the log.
 */
export class RequestTable {
  readonly #limits: RequestTableLimits;
  readonly #sessions = new Map<number, SessionRecord>();
  #outcomeCount = 0;
  #hasExpired = false;

  constructor(limits: RequestTableLimits = REQUEST_TABLE_LIMITS) {
    this.#limits = limits;
  }

  get sessionCount(): number {
    return this.#sessions.size;
  }

  /**
   * Returns the outcome of `request`. A new request calls `perform` once, and the outcome is remembered. A repeat gets
   * the remembered outcome, or OUTCOME_UNKNOWN when that is no longer known. Call it once for each log entry, in log
   * order.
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

  /** True when `once` would call `perform`. False for a repeat. */
  isNew({ session: id, sequence, acknowledged, retry }: RequestId): boolean {
    const session = this.#sessions.get(id);
    if (session === undefined) return !(this.#hasExpired && retry);
    if (session.outcomes.has(sequence) || sequence <= Math.max(session.floor, acknowledged)) return false;
    return !(retry && sequence < session.doubtBelow);
  }

  /**
   * The session's record, which becomes the last used one. Undefined for a retry of a session that may have expired.
   */
  #use(request: RequestId): SessionRecord | undefined {
    const known = this.#sessions.get(request.session);
    if (known !== undefined) {
      this.#sessions.delete(request.session);
      this.#sessions.set(request.session, known);
      return known;
    }
    if (this.#hasExpired && request.retry) return undefined;
    const session = { floor: 0, doubtBelow: this.#hasExpired ? request.sequence : 0, outcomes: new Map() };
    this.#sessions.set(request.session, session);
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

  /** Decodes what `encode` wrote. FRAME_MALFORMED for anything else. */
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

function unknown(request: RequestId): ApplyOutcome {
  return {
    ok: false,
    code: "OUTCOME_UNKNOWN",
    message: `request ${request.sequence} of session ${request.session} came too late: its outcome is no longer remembered`,
  };
}

/** A damaged file whose place another one takes with the next checkpoint. */
export interface FileReplacement extends Pick<ReplaceFileCommand, "file" | "by"> {
  readonly index: number;
}

/** What a FLUSH takes over: all changes since the previous one, as they were at that moment. */
export interface Captured {
  readonly memtable: Memtable;
  /** The encoder version for this file's new blocks, and for later ones. */
  readonly encoderVersion: EncoderVersion;
  readonly nextIds: { readonly device: number; readonly series: number };
  /** Devices whose schema changed, by id. Undefined for a device that is gone. */
  readonly devices: ReadonlyMap<number, StoredDevice | undefined>;
  readonly addedDeletions: readonly Deletion[];
  readonly compactions: readonly Compaction[];
  readonly replacements: readonly FileReplacement[];
  readonly requests: EncodedRequests;
  readonly feeds: FeedChanges;
  readonly origins: readonly ChangedOrigin[];
}

/** The part of a group's state that is in memory. Only the applying of entries changes it. */
export class ReplicaState {
  readonly schema: Schema;
  readonly requests: RequestTable;
  readonly deletions = new Deletions();
  readonly feeds: FeedTable;
  readonly origins: Origins;
  #memtable: Memtable;
  /** Paths of devices whose schema changed since the last FLUSH, by id. */
  #changedDevices = new Map<number, string>();
  #addedDeletions: Deletion[] = [];
  #compactions: Compaction[] = [];
  #replacements: FileReplacement[] = [];

  constructor(strategy: SlotStrategy, stored: StoredState) {
    this.#memtable = new Memtable(stored.checkpoint.encoderVersion);
    this.schema = new Schema(strategy);
    for (const { id, path, series, isAligned, alteredAt, history } of stored.devices)
      this.schema.restore(id, path, series, isAligned, alteredAt, history);
    this.schema.restoreNextIds({ device: stored.checkpoint.nextDeviceId, series: stored.checkpoint.nextSeriesId });
    for (const deletion of stored.deletions) this.deletions.add(deletion);
    this.origins = new Origins(stored.origins);
    this.feeds = new FeedTable(stored.feeds, stored.keptDeletions);
    this.requests = stored.requests === undefined ? new RequestTable() : RequestTable.decode(stored.requests);
  }

  get memtable(): Memtable {
    return this.#memtable;
  }

  /** Applies what the FLUSH at `index` says of feeds, here and in the clusters that send their rows. */
  flushFeeds(index: number, update: FeedUpdate): void {
    this.feeds.flush(index, update, this.schema.nextIds.series);
    for (const feed of update.gone) this.origins.forget(feed);
  }

  /** Creates the planned series. Returns their number. */
  create(creations: Creations): number {
    const created = creations.commit();
    for (const { device } of created) {
      const id = this.schema.device(device)?.id;
      if (id !== undefined) this.#changedDevices.set(id, device);
    }
    return created.length;
  }

  /** Gives a series of the device these properties, and no others. `isTracked`: sync needs to know the earlier ones. */
  changeSeries(device: Device, series: Series, properties: SeriesProperties, isTracked = false): void {
    this.schema.change(device, series, properties);
    this.#noteAltered(device, isTracked ? series : undefined);
  }

  markDevice(device: Device, isAligned: boolean): void {
    if (device.isAligned === isAligned) return;
    device.isAligned = isAligned;
    this.#noteAltered(device);
  }

  /** `before`: the series as it was, if the change is tracked. */
  #noteAltered(device: Device, before?: Series): void {
    this.#changedDevices.set(device.id, device.path);
    // A copy that has nothing yet gets all series anyway.
    if (!this.feeds.keepsDeletions) return;
    const history = device.history ?? { untrackedAt: device.alteredAt, bySeries: new Map() };
    const at = this.schema.noteAltered(device);
    device.history = before === undefined ? undefined : history;
    if (before !== undefined) recordChange(history, before, at, Math.max(...this.feeds.seriesBorders));
  }

  deleteSeries(series: Series): void {
    const device = this.schema.remove(series);
    if (device === undefined) return;
    this.#changedDevices.set(device.id, device.path);
  }

  deletePoints(points: Omit<Deletion, "nth">): void {
    const nth = this.deletions.countOf(points.index, points.deviceId);
    const deletion = nth === 0 ? points : { ...points, nth };
    this.#memtable.sealRowsOf(deletion.deviceId);
    this.deletions.add(deletion);
    this.#addedDeletions.push(deletion);
  }

  /** The compactions since the last FLUSH. */
  get compactions(): readonly Compaction[] {
    return this.#compactions;
  }

  /** Notes files that are to become one once the next checkpoint is durable. */
  compact({ border = 0, ...compaction }: Compaction): void {
    // Its proposer may not have known the newest border. Files on both sides of a border are never merged.
    if (compaction.inputs.length > 1 && border !== this.feeds.newestBorder) return;
    this.#compactions.push(compaction);
  }

  /** The replacements of damaged files since the last FLUSH. */
  get replacements(): readonly FileReplacement[] {
    return this.#replacements;
  }

  replaceFile(replacement: FileReplacement): void {
    this.#replacements.push(replacement);
  }

  /** Hands over all changes and begins a new memtable. */
  capture(encoderVersion: EncoderVersion): Captured {
    const captured: Captured = {
      memtable: this.#memtable,
      encoderVersion,
      nextIds: this.schema.nextIds,
      devices: new Map(Array.from(this.#changedDevices, ([id, path]) => [id, this.#storedDevice(id, path)])),
      addedDeletions: this.#addedDeletions,
      compactions: this.#compactions,
      replacements: this.#replacements,
      requests: this.requests.encodeWithTexts(),
      feeds: this.feeds.capture(),
      origins: this.origins.capture(),
    };
    this.#memtable = new Memtable(encoderVersion);
    this.#changedDevices = new Map();
    this.#addedDeletions = [];
    this.#compactions = [];
    this.#replacements = [];
    return captured;
  }

  #storedDevice(id: number, path: string): StoredDevice | undefined {
    const device = this.schema.device(path);
    if (device?.id !== id) return undefined;
    const { isAligned, alteredAt } = device;
    const series = this.schema.ofDevice(path);
    if (device.history === undefined) return { id, path, series, isAligned, alteredAt };
    const history = pruned(device.history, series, this.feeds.seriesBorders);
    // The record is written later, and must not see later changes.
    device.history = { ...history, bySeries: new Map(history.bySeries) };
    return { id, path, series, isAligned, alteredAt, history };
  }
}
