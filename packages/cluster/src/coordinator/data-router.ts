import {
  type Deadline,
  type GroupNumber,
  hasCode,
  inTurns,
  type NodeId,
  type RequestId,
  RingtideError,
  slotOf,
  splitSeries,
  utf8Bytes,
} from "@ringtide/common";
import {
  type Command,
  checkPayload,
  type DeviceBlock,
  decodeWrite,
  encodeCommand,
  encodeWrittenRows,
  fitRows,
  type OwnSchema,
} from "@ringtide/engine";
import { type LargeText, longestText, writeTooLarge } from "@ringtide/tsfile";
import type { ClusterOptions } from "../base/options.ts";
import type { Widening, WideningReport } from "../base/widening.ts";
import { requireWritable } from "../base/writable.ts";
import type { TurnQueue } from "../group/turn-queue.ts";
import type { PartitionTable } from "../meta/partition-table.ts";
import type { MetaState } from "../meta/state.ts";
import type { StorageGroupChange } from "../meta/storage-groups.ts";
import { BatchWrites } from "./batch-writes.ts";
import type { Coordinator } from "./coordinator.ts";
import type { ByAlias, DeviceWrite, PatternDeletion, Written } from "./device-write.ts";
import { ExpiredRowCounter, type ExpiredRowCounterParts } from "./expired-rows.ts";
import type { GroupReader } from "./group-reader.ts";
import { NewStorageGroups } from "./new-storage-groups.ts";
import { type HiddenPoints, type ReadOptions, ReadView } from "./read-view.ts";
import { SharedEntries } from "./shared-entries.ts";
import { sumOf } from "./sum-of-writes.ts";
import { widenInGroups } from "./widening.ts";

export interface DataRouterParts extends ExpiredRowCounterParts {
  readonly self: NodeId;
  readonly options: Pick<
    ClusterOptions,
    "maxEntryBytes" | "commitDelayMs" | "allowLateTimes" | "autoCreateSchema" | "defaultTtlMs" | "precision"
  >;
  readonly metaState: MetaState;
  readonly turns: TurnQueue;
  readonly coordinator: Pick<
    Coordinator,
    | "write"
    | "writeShared"
    | "writeDeadline"
    | "otherTable"
    | "leaderOf"
    | "writeMeta"
    | "catchUpMetaForWrite"
    | "flush"
    | "compactFiles"
  >;
  /** Returns the schema of this node's replica, or undefined if it has no replica of the group. */
  readonly schemaOf: (group: GroupNumber) => OwnSchema | undefined;
  readonly reader: Pick<GroupReader, "read" | "readsHere">;
  readonly expiry: ExpiredRowCounterParts["expiry"] & { hidden(): HiddenPoints };
}

/** The slot, group and nodes that store a device. */
export interface DevicePlace {
  readonly slot: number;
  readonly group: GroupNumber;
  readonly nodes: readonly NodeId[];
}

/** How often a query is planned again because one of its series was widened. */
const MAX_TYPE_CHANGES = 3;

/** The schema of a storage group that does not exist yet. */
const NO_SERIES = { find: () => undefined };

/** Encodes a write's payload for a group in the given epoch. Called for each attempt. */
type Encode = (request: RequestId | undefined, epoch: number) => Uint8Array;

interface OfDevice {
  readonly device: string;
  readonly measurements: readonly string[];
  /** The slot hash of the device, if it is known. */
  readonly hash?: number;
}

interface PerGroupOptions<T> extends ByAlias {
  readonly isOnce?: boolean;
  /** Returns false for items that need no storage group. */
  readonly creates?: (item: T) => boolean;
  /** Defaults to the write timeout. */
  readonly deadline?: Deadline | undefined;
}

/** The part of a write that is sent to one group. */
interface GroupWrite extends ByAlias {
  readonly group: GroupNumber;
  readonly request: RequestId | undefined;
  readonly encode: Encode;
  /** True if the write is idempotent even without a request id. */
  readonly isOnce: boolean;
  /** The partition table that was used to choose the group. */
  readonly table: PartitionTable;
  readonly deadline: Deadline;
  /** Sends the write to the groups that have the slots after a split. */
  readonly again: (request: RequestId | undefined) => Promise<number>;
}

/** Routes writes and queries to the groups that own their devices, and reroutes them if a group splits meanwhile. */
export class DataRouter {
  readonly #parts: DataRouterParts;
  readonly #storageGroups: NewStorageGroups;
  readonly #entries: SharedEntries;
  readonly #batches: BatchWrites;
  readonly #expiredRows: ExpiredRowCounter;

  constructor(parts: DataRouterParts) {
    this.#parts = parts;
    this.#storageGroups = new NewStorageGroups(parts);
    this.#expiredRows = new ExpiredRowCounter(parts);
    this.#entries = new SharedEntries(parts);
    this.#batches = new BatchWrites({
      metaState: parts.metaState,
      entries: this.#entries,
      localSchemaOf: (device) => this.localSchemaOf(device),
      redirectFor: (group) => this.#redirectFor(group),
      writeAlone: (what, request, deadline) => this.#writeCommands(what, request, deadline),
    });
  }

  get delayedInserts(): number {
    return this.#entries.delayedInserts;
  }

  get commitDelayMs(): number {
    return this.#entries.delayMs;
  }

  write(what: DeviceWrite, request: RequestId | undefined): Promise<Written> {
    return this.#expiredRows.count(what, this.#batches.write(what, request) ?? this.#writeCommands(what, request));
  }

  async #writeCommands(what: DeviceWrite, request: RequestId | undefined, deadline?: Deadline): Promise<Written> {
    const { metaState } = this.#parts;
    requireWritable(metaState);
    switch (what.kind) {
      case "blocks": {
        if (what.blocks.length === 0) throw new RingtideError("TABLET_SHAPE", "the insert has no blocks");
        const { isAligned = false, isInferred = false } = what;
        const encoderOf = (blocks: readonly DeviceBlock[]) =>
          commandEncoder({ kind: "insertBlocks", blocks, isAligned, isInferred });
        return this.#perGroup(request, what.blocks, encoderOf, { deadline, aliasesCount: what.aliasesCount });
      }
      case "batch":
        return this.#writeBatch(request, what, deadline);
      case "rows":
        return this.#writeRows(request, what, deadline);
      case "series":
        return this.#perGroup(request, what.series.map(withNames), (series) =>
          commandEncoder({ kind: "createSeries", series }),
        );
      case "ensureSeries":
        return this.#perGroup(request, what.series.map(withNames), (series) => commandEncoder({ ...what, series }), {
          isOnce: what.existing === "keep",
        });
      case "alterSeries":
        return this.#perGroup(request, [withNames(what)], () => commandEncoder(what), {
          aliasesCount: what.aliasesCount,
          creates: () => false,
        });
      case "import":
        // Groups discard their import progress for sources that the cluster does not know.
        if (!this.#parts.metaState.sources.has(what.origin.feed))
          throw new RingtideError("SESSION_UNKNOWN", "the source cluster is unknown here, or was removed");
        return this.#perGroup(request, what.items, (items) => commandEncoder({ ...what, items }), {
          isOnce: true,
          creates: ({ kind }) => kind === "series" || kind === "rows",
        });
    }
  }

  async widen(what: Widening): Promise<WideningReport> {
    requireWritable(this.#parts.metaState);
    return widenInGroups(this.#parts, what);
  }

  async #writeBatch(
    request: RequestId | undefined,
    what: Extract<DeviceWrite, { kind: "batch" }>,
    deadline: Deadline | undefined,
  ): Promise<Written> {
    const { batch, aliasesCount, isAligned = false, isInferred = false } = what;
    if (batch.rows === 0) throw new RingtideError("TABLET_SHAPE", "the insert has no rows");
    const { salt } = this.#parts.metaState.formation.slotStrategy;
    const items = batch.names().map((names, row) => ({ ...names, row, hash: batch.hashAt(row, salt) }));
    const encoderOf = (some: Readonly<typeof items>): Encode => {
      const rows = some.map(({ row }) => row);
      return commandEncoder({ kind: "insertBatch", batch: batch.select(rows), isAligned, isInferred });
    };
    return this.#perGroup(request, items, encoderOf, { deadline, aliasesCount });
  }

  #writeRows(
    request: RequestId | undefined,
    what: Extract<DeviceWrite, { kind: "rows" }>,
    deadline: Deadline | undefined,
  ): Promise<Written> {
    const { rows, numbers = "exact", aliasesCount, isAligned } = what;
    const encoderOf =
      (part: typeof rows): Encode =>
      (as, epoch) =>
        encodeWrittenRows(as, part, epoch, numbers, isAligned);
    return this.#perGroup(request, rows, encoderOf, { deadline, aliasesCount });
  }

  /** Sends the deletion to every group, even for a path without wildcards: the series below it may be in any group. */
  async delete(what: PatternDeletion, request: RequestId | undefined): Promise<Written> {
    const { metaState, coordinator } = this.#parts;
    const patterns = what.patterns.map((pattern) => pattern.loggedText);
    const encode = commandEncoder(deletionCommand(what, patterns));
    const { aliasesCount } = what;
    const deadline = coordinator.writeDeadline();
    const send = (groups: readonly GroupNumber[], as: RequestId | undefined): Promise<number> => {
      const { table } = metaState;
      const writes = groups.map((group) => {
        const again = (retry: RequestId | undefined) => send(metaState.table.heirsOf(group, table), retry);
        return this.#write({ group, request: as, encode, isOnce: false, aliasesCount, table, deadline, again });
      });
      // A deletion may be too large for one group only. It must then stay undoable.
      return sumOf(writes, { reportsAnyPart: true });
    };
    const all = metaState.table.groups.map(({ group }) => group);
    return { affected: await send(all, request), redirect: undefined };
  }

  /**
   * Runs a query, and calls `ask` again if a group has split meanwhile. No rows have been returned at that point,
   * because a query first waits until every group has accepted its fragment. Its later reads use the same expiry
   * cutoffs.
   */
  async read<T>(how: ReadOptions, ask: (view: ReadView) => Promise<T>, expired?: HiddenPoints): Promise<T> {
    const { metaState, coordinator } = this.#parts;
    for (let typeChanges = 0; ; ) {
      const { table } = metaState;
      try {
        return await ask(this.#viewFor(how, expired));
      } catch (error) {
        if (hasCode(error, "TYPE_CHANGED") && ++typeChanges <= MAX_TYPE_CHANGES) continue;
        if (!hasCode(error, "SLOT_NOT_OWNED") || how.deadline.isOver) throw error;
        await coordinator.otherTable(table, how.deadline, how.signal);
      }
    }
  }

  #viewFor(how: ReadOptions, expired = this.#parts.expiry.hidden()): ReadView {
    const { metaState, reader } = this.#parts;
    return new ReadView({ metaState, reader, expired, askLater: (ask) => this.read(how, ask, expired) }, how);
  }

  placeOf(device: string): DevicePlace {
    const { table, formation } = this.#parts.metaState;
    const slot = slotOf(device, formation.slotStrategy);
    const group = table.groupOfSlot(slot);
    return { slot, group, nodes: table.plan(group)?.members ?? [] };
  }

  localSchemaOf(device: string): OwnSchema | undefined {
    const { table, formation } = this.#parts.metaState;
    return this.#parts.schemaOf(table.groupOfSlot(slotOf(device, formation.slotStrategy)));
  }

  async flush(): Promise<void> {
    const { metaState, coordinator } = this.#parts;
    await Promise.all(metaState.table.groups.map(({ group }) => coordinator.flush(group)));
  }

  async compactFiles(all: boolean): Promise<void> {
    const { metaState, coordinator } = this.#parts;
    await Promise.all(metaState.table.groups.map(({ group }) => coordinator.compactFiles(group, all)));
  }

  createStorageGroup(path: string, request: RequestId | undefined, change?: StorageGroupChange): Promise<number> {
    return this.#storageGroups.create(path, request, change);
  }

  createStorageGroupFor(device: string, expiresSeries = false): Promise<void> {
    return this.#storageGroups.createFor(device, expiresSeries);
  }

  /** Sends one write to each group that owns devices of `items`. */
  async #perGroup<T extends OfDevice>(
    request: RequestId | undefined,
    items: readonly T[],
    encoderOf: (items: readonly T[]) => Encode,
    options: PerGroupOptions<T> = {},
  ): Promise<Written> {
    const { isOnce = false, creates = () => true, aliasesCount } = options;
    const { metaState, coordinator } = this.#parts;
    const parts = this.#byGroup(items);
    const needsStorageGroup = (item: T): boolean =>
      creates(item) && metaState.storageGroupOf(item.device) === undefined;
    if (items.some(needsStorageGroup)) {
      // A write that this node can tell is invalid must not leave a storage group behind.
      const check = () => this.#checkBeforeCreating(items, (part) => this.#encode(request, encoderOf(part)));
      await check().catch(async () => {
        // Another node may just have created the storage group, with series that accept these values.
        await coordinator.catchUpMetaForWrite();
        await check();
      });
      await this.#storageGroups.createForAll(items.filter(needsStorageGroup).map(({ device }) => device));
    }
    const deadline = options.deadline ?? coordinator.writeDeadline();
    const send = (some: readonly T[], as: RequestId | undefined): Promise<number> => {
      const { table } = metaState;
      const writes = Array.from(this.#byGroup(some), ([group, part]) =>
        this.#write({
          ...{ group, request: as, encode: encoderOf(part), table, deadline, isOnce, aliasesCount },
          again: (retry) => send(part, retry),
        }),
      );
      return sumOf(writes);
    };
    const affected = await send(items, request);
    const [only] = parts.keys();
    return { affected, redirect: parts.size === 1 ? this.#redirectFor(only) : undefined };
  }

  #redirectFor(group: GroupNumber | undefined): NodeId | undefined {
    const leader = group === undefined ? 0 : this.#parts.coordinator.leaderOf(group);
    return leader === 0 || leader === this.#parts.self ? undefined : leader;
  }

  #byGroup<T extends OfDevice>(items: readonly T[]): ReadonlyMap<GroupNumber, readonly T[]> {
    const { table, formation } = this.#parts.metaState;
    const parts = new Map<GroupNumber, T[]>();
    for (const item of items) {
      const { device, hash } = item;
      const slot =
        hash === undefined ? slotOf(device, formation.slotStrategy) : hash % formation.slotStrategy.slotCount;
      const group = table.groupOfSlot(slot);
      const part = parts.get(group);
      if (part === undefined) parts.set(group, [item]);
      else part.push(item);
    }
    return parts;
  }

  /** Checks types only for items that are in no storage group: the others may have series that only their leader knows. */
  async #checkBeforeCreating<T extends OfDevice>(
    items: readonly T[],
    payloadOf: (part: readonly T[]) => Uint8Array,
  ): Promise<void> {
    for (const part of this.#byGroup(items).values()) {
      const orphans = part.filter(({ device }) => this.#parts.metaState.storageGroupOf(device) === undefined);
      if (orphans.length < part.length) await this.#check(payloadOf(part), { checksTypes: false });
      if (orphans.length > 0) await this.#check(payloadOf(orphans), { checksTypes: true });
    }
  }

  /** Runs the leader's checks against an empty schema. */
  async #check(payload: Uint8Array, { checksTypes }: { readonly checksTypes: boolean }): Promise<void> {
    const { metaState, options, clock } = this.#parts;
    const timeLimit = options.allowLateTimes ? undefined : metaState.formation.precision;
    const { maxEntryBytes } = options;
    const check = checkPayload(payload, NO_SERIES, { maxEntryBytes, timeLimit, isCurrent: checksTypes });
    const { rows, numbers } = await inTurns(clock, check);
    if (checksTypes && rows !== undefined) fitRows(rows, NO_SERIES, numbers);
  }

  /** Writes to one group. If that group has split, only this part is resent, to the new owners of the slots. */
  async #write({ group, request, encode, table, again, ...how }: GroupWrite): Promise<number> {
    const { deadline } = how;
    const { coordinator } = this.#parts;
    const epoch = table.plan(group)?.epoch ?? 0;
    let mayHaveArrived = false;
    const payload = (retry: boolean) => {
      mayHaveArrived = retry;
      return this.#encode(request && { ...request, retry }, encode, epoch);
    };
    try {
      return (await coordinator.write(group, request, payload, how)).affected;
    } catch (error) {
      if (!hasCode(error, "SLOT_NOT_OWNED")) throw error;
      if (deadline.isOver)
        throw request === undefined
          ? error
          : new RingtideError("WRITE_TIMEOUT", "the write timed out waiting for a group split", { cause: error });
      await coordinator.otherTable(table, deadline, new AbortController().signal);
      // The group may have applied an earlier attempt before it split, and its parts know that. Without such an attempt
      // this must not be marked as a retry, which a group that has evicted sessions would reject.
      return again(request && { ...request, retry: mayHaveArrived });
    }
  }

  #encode(request: RequestId | undefined, encode: Encode, epoch = 0): Uint8Array {
    const payload = encode(request, epoch);
    const { maxEntryBytes } = this.#parts.options;
    if (payload.length > maxEntryBytes) throw writeTooLarge(payload.length, maxEntryBytes, longestTextOf(payload));
    return payload;
  }
}

function withNames<T extends { readonly path: string }>(series: T): T & OfDevice {
  const { device, measurement } = splitSeries(series.path);
  return { ...series, device, measurements: [measurement] };
}

function deletionCommand(what: PatternDeletion, patterns: readonly string[]): Command {
  const { mark, filter } = what;
  if (what.kind === "template") return { kind: "deactivateTemplate", patterns, mark, template: what.template };
  if (what.kind === "series") return { kind: "deleteSeries", patterns, mark, filter };
  const { from, to, times, tested, removesEmpty } = what;
  return { kind: "deleteData", patterns, mark, filter, from, to, times, tested, removesEmpty };
}

function commandEncoder(command: Command): Encode {
  return (request, epoch) => encodeCommand(request, command, epoch);
}

/** Returns the longest text in an encoded write, which is the likely reason when the write is too large. */
function longestTextOf(payload: Uint8Array): LargeText | undefined {
  const { write } = decodeWrite(payload);
  if (write.kind === "insertBlocks") return longestText(write.blocks);
  if (write.kind !== "insertRows") return undefined;
  let longest: LargeText | undefined;
  for (const { device, measurements, values } of write.rows)
    for (const [i, value] of values.entries()) {
      const sizeBytes = value.kind === "text" ? utf8Bytes(value.value).length : 0;
      if (sizeBytes > (longest?.sizeBytes ?? 0)) longest = { series: `${device}.${measurements[i]}`, sizeBytes };
    }
  return longest;
}
