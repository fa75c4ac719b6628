import type { RequestId } from "@ringtide/common";
import type { DataType, LogicalType, PlainRow, RowBatch, TypeChange } from "@ringtide/tsfile";
import type { DeletedTimes, TestedValues } from "./deleted-times.ts";
import type { FeedPosition } from "./feeds/feed.ts";
import type { KnownSplit, Origin, RangePlace } from "./feeds/origins.ts";
import type { VisibleRows } from "./feeds/visible-rows.ts";
import type { Pairs, Series, SeriesExtras, SeriesProperties } from "./series.ts";

/** Rows of one device as one encoded block. `measurements[i]` names the block's column i. */
export interface DeviceBlock {
  readonly device: string;
  readonly measurements: readonly string[];
  readonly block: Uint8Array;
  /** The logical type of each column, for series that the block creates. Existing series keep theirs. */
  readonly meanings?: readonly (LogicalType | undefined)[] | undefined;
}

/**
 * A value of a single row as the client wrote it, before its series' type is known. `text` is the original literal, if
 * it cannot be derived from the value (`1.50`).
 */
export type LooseValue =
  | { readonly kind: "boolean"; readonly value: boolean; readonly text?: string }
  | { readonly kind: "integer"; readonly value: bigint; readonly text?: string }
  | { readonly kind: "decimal"; readonly value: number; readonly text?: string }
  /** `ticks` is set if the text parses as a time in the client's time zone. */
  | { readonly kind: "text"; readonly value: string; readonly ticks?: bigint }
  /** `value` is the `blobText` of the bytes. */
  | { readonly kind: "blob"; readonly value: string }
  | { readonly kind: "null" };

export interface LooseRow {
  readonly device: string;
  readonly time: bigint;
  readonly measurements: readonly string[];
  readonly values: readonly LooseValue[];
}

/** A row as the leader of its group receives it. */
export interface WrittenRow extends Omit<LooseRow, "time"> {
  /** The row's timestamp. If the client gave none, the leader sets it. */
  readonly time: bigint | undefined;
}

/**
 * How the numbers of single rows are stored. With `exact`, new series are DOUBLE, and a number whose integer part would
 * be rounded is rejected. The others are for IoTDB clients: a number is rounded to its series' type, and new series are
 * FLOAT or DOUBLE.
 */
export type NumberRules = "exact" | "float" | "double";

export interface SeriesDefinition extends SeriesExtras {
  readonly path: string;
  readonly type: DataType;
  readonly encoding: string;
  readonly compression: string;
  /** Marks the device as aligned, if this series creates it. */
  readonly isAligned?: boolean | undefined;
}

/** Creates the series that are missing. Idempotent. */
export interface EnsureSeriesCommand {
  readonly kind: "ensureSeries";
  readonly series: readonly SeriesDefinition[];
  /**
   * `keep` leaves an existing series unchanged. `replace`, used by sync, overwrites its properties and its device's
   * aligned flag with those of the definition. Other series then lose any alias that conflicts.
   */
  readonly existing: "keep" | "replace";
}

/** A change to the properties of a series. A key refers to a tag if there is one, otherwise to an attribute. */
export type Alteration =
  | { readonly kind: "rename"; readonly from: string; readonly to: string }
  /** Changes the values of existing keys. */
  | { readonly kind: "set"; readonly pairs: Pairs }
  /** Keys that do not exist are ignored. */
  | { readonly kind: "drop"; readonly keys: readonly string[] }
  | { readonly kind: "addTags" | "addAttributes"; readonly pairs: Pairs }
  /** Adds or overwrites the given properties. */
  | ({ readonly kind: "upsert" } & Omit<SeriesProperties, "settings">)
  | DeviceAlteration
  | BirthUnits;

/**
 * Gives series of the named series' device the units of a Sparkplug birth; see `withBirthUnit`. Missing series are
 * skipped. The outcome counts the changed series. Requires the feature `birthUnits`.
 */
export interface BirthUnits {
  readonly kind: "birthUnits";
  /** By measurement. */
  readonly pairs: Pairs;
}

/**
 * Changes the device of the named series, which need not exist itself. The outcome counts the changed series. Keys are
 * those of `deviceKey`. Requires the feature `deviceTags`.
 */
export interface DeviceAlteration {
  readonly kind: "device";
  readonly pairs: Pairs;
  /** Only for `replace`. */
  readonly dropped: readonly string[];
  /** `replace` also overwrites the series' own values, `addMissing` overwrites nothing, and `deviceOnly` tags no series. */
  readonly mode: "replace" | "addMissing" | "deviceOnly";
}

export interface AlterSeriesCommand {
  readonly kind: "alterSeries";
  readonly path: string;
  readonly alteration: Alteration;
}

/** Identifies a deletion in the meta group's list. Requires the feature `deletions`. */
export interface DeletionMark {
  readonly number: number;
  readonly name: number;
}

/** Restricts a deletion to some of the series that its patterns match. The list of deletions stores it as JSON. */
export interface SeriesFilter {
  /** A condition on tags, which the query package encodes and evaluates. */
  readonly condition: string;
  /** If set, only series at and below these paths pass. The user may read no others. */
  readonly scope?: readonly string[] | undefined;
}

/** Ascending series ids, two for each run: its first id, and the id after its last. */
export type IdRuns = readonly number[];

/** The leader replaces `filter` with `chosen`, so the log has only the latter. Both require cluster version 5. */
interface Restrictable extends Undoable {
  readonly filter?: SeriesFilter | undefined;
  readonly chosen?: IdRuns | undefined;
}

interface Undoable {
  /** If set, the next checkpoint saves what the command removes to the trash. */
  readonly mark?: DeletionMark | undefined;
}

/** Deletes the series that came from a template, with their points. Its outcome counts devices. */
export interface DeactivateTemplateCommand extends Undoable {
  readonly kind: "deactivateTemplate";
  /** Device patterns, as for `SchemaView.matchDevices`. */
  readonly patterns: readonly string[];
  /** The template's name, or undefined to match any template. */
  readonly template: string | undefined;
}

interface Insert {
  /** True when the devices that the insert creates are aligned. */
  readonly isAligned?: boolean;
  /** True when the writer has declared no types; see `TypeOrigin`. */
  readonly isInferred?: boolean;
}

interface OfDevice {
  readonly device: string;
  readonly measurements: readonly string[];
}

/** What a sync target needs to merge the properties of a series with its own. */
export interface PropertyChange {
  /** The source's properties at the start of the range. Undefined if unknown: release 0.3.0 did not record them. */
  readonly before: SeriesProperties | undefined;
  /** True when another source series released, within the range, the alias that this series has now. */
  readonly isAliasFreed?: boolean;
  /** Like `isAliasFreed`, for the name of this series. */
  readonly isNameFreed?: boolean;
  /** True once the sync server knows the conflicts. Until then the leader rejects the item with SOURCE_CONFLICT. */
  readonly isReported?: boolean;
}

export type DeletionItem = Extract<ImportItem, { readonly kind: "deletion" }>;
export type SeriesItem = Extract<ImportItem, { readonly kind: "series" }>;

/** One item of a change range, as a sync target or export receives it. */
export type ImportItem = { readonly place: RangePlace } & (
  | (OfDevice & {
      /** See `beginRange`. */
      readonly kind: "begin";
      /** The end of the previous range. Undefined for the first range. */
      readonly done: FeedPosition | undefined;
    })
  | (OfDevice & {
      readonly kind: "deletion";
      /** True when the series themselves were deleted. */
      readonly dropsSeries: boolean;
      readonly from: bigint;
      readonly to: bigint;
      /**
       * True when the deletion may apply only to series with no rows in its time range; the leader checks this. Earlier
       * items have deleted the source's rows, so any that remain are not the source's to delete.
       */
      readonly isGuarded?: boolean;
    })
  /** `measurements` has one name. Without `change`, the properties replace the existing ones, as in release 0.3.0. */
  | (OfDevice & SeriesDefinition & { readonly kind: "series"; readonly change?: PropertyChange | undefined })
  | (DeviceBlock & { readonly kind: "rows" })
);

/** A series of an import that conflicts with the group's state. SOURCE_CONFLICT lists them in `details.conflicts`. */
export interface ImportConflict {
  readonly place: RangePlace;
  readonly measurement: string;
  /** An explanation for the source cluster's operator. */
  readonly reason: string;
}

/** Imports items of another cluster's change range. Items that the group has already applied have no effect. */
export interface ImportCommand {
  readonly kind: "import";
  readonly origin: Origin;
  /** The feed position at which the range ends. */
  readonly feedPosition: FeedPosition;
  /** A fingerprint of how the range is divided into blocks. It changes whenever the division may have changed. */
  readonly cut: number;
  /**
   * The splits known when the items were read: those of the origin and of its ancestors. Items that one of these groups
   * read before its split are rejected from then on, because they could overwrite what the parts have sent since.
   */
  readonly splits: readonly KnownSplit[];
  /** The items in order of position, all of one kind. */
  readonly items: readonly ImportItem[];
}

/** Deletes the points of these devices up to `to` because their TTL has expired. Sync targets and exports keep them. */
export interface ExpireCommand {
  readonly kind: "expireData";
  readonly devices: readonly string[];
  readonly to: bigint;
  /** The feeds that have not delivered some of the points. None of those points is earlier than `from`. */
  readonly lackedBy: readonly number[];
  readonly from: bigint;
}

/**
 * Removes devices whose points have all expired, with their series. Sync targets and exports keep them. A device stays
 * if it has got rows or series since the last FLUSH, or if one of its series has a property.
 */
export interface ExpireDevicesCommand {
  readonly kind: "expireDevices";
  readonly devices: readonly string[];
  /**
   * The last FLUSH whose rows the proposer has examined. The command has no effect after a later one. Absent if the
   * leader knows that the devices have no points at this place in the log, which requires the feature `emptiedDevices`.
   */
  readonly flushIndex?: number;
}

/**
 * Changes the type of series. It skips a series that has got an integer beyond ±2^53 after `examinedIndex`, and has
 * no effect if a FLUSH came after that index.
 */
export interface WidenSeriesCommand {
  readonly kind: "widenSeries";
  /** Default: `integerToDouble`. */
  readonly change?: TypeChange;
  readonly series: readonly Pick<Series, "id" | "device">[];
  /** The proposer has found no such integer in the entries up to this one. */
  readonly examinedIndex: number;
}

/** Identifies the content of a data file that is not in the manifest yet. */
export interface FileContentIdentity {
  readonly sizeBytes: number;
  readonly digest: string;
  readonly points: number;
}

/** Replaces a damaged file, of which no replica has an intact copy, with a salvaged one. The missing data is lost. */
export interface ReplaceFileCommand {
  readonly kind: "replaceFile";
  /** The damaged file: its index and digest. */
  readonly file: { readonly index: number; readonly digest: string };
  /** The salvaged file. Undefined if nothing could be salvaged. */
  readonly by: FileContentIdentity | undefined;
}

/** The rows of one request in an entry that several requests share. They are applied or declined together. */
export interface BatchInsert<Device extends string | number = string> extends Insert {
  readonly request: RequestId;
  readonly batch: RowBatch<Device>;
  /** True if the types are those of the coordinator's replica, which may lag. The insert must then create no series. */
  readonly isConverted?: boolean;
}

/** The inserts of one shared entry, as the leader receives them. */
export interface SharedInserts {
  /** See `DecodedCommand.epoch`. */
  readonly epoch: number;
  readonly inserts: readonly BatchInsert[];
}

/** The rows of one request in an entry of its own, so that a refusal can be reported. */
export interface InsertBatchCommand extends Insert {
  readonly kind: "insertBatch";
  readonly batch: RowBatch;
}

/** The shared entry of cluster versions 3 and 4, which creates no series. This release only applies it. */
export interface InsertPlainCommand {
  readonly kind: "insertPlain";
  readonly inserts: readonly { readonly request: RequestId; readonly rows: readonly PlainRow[] }[];
}

/** Gives the group's current history a name, unless it has one. Requires the feature `changesSince`. */
export interface NameHistoryCommand {
  readonly kind: "nameHistory";
  readonly name: number;
}

/** Gives horizons to devices that may have lost rows before the feature `changesSince`, which it requires. */
export interface SetHorizonsCommand {
  readonly kind: "setHorizons";
  readonly horizons: readonly { readonly deviceId: number; readonly time: bigint }[];
}

/** Devices that a command leaves without an earlier point. */
export interface TrimmedDevices {
  /** It may include the ids of devices that the command does not match. */
  readonly ids: IdRuns;
  /** Their deletions that begin up to this time are trims. */
  readonly through: bigint;
  /** Their new horizon. MIN_TIME if they lose no rows. */
  readonly horizon: bigint;
}

/**
 * What the leader has found out about the rows that a command removes. Applying an entry reads no data files, so it is
 * appended to the entry. Requires the feature `changesSince`.
 */
export interface Removal {
  readonly trimmed: readonly TrimmedDevices[];
  /** None of their removed rows was written after this log index. It may exceed that of the entry. */
  readonly version: number;
  /** True if some devices count as trimmed only because they could not be read. */
  readonly isGuessed: boolean;
}

/** A command in a data group's log. It is atomic, except in a shared entry, where each insert is atomic on its own. */
export type Command =
  | { readonly kind: "insertBatches"; readonly inserts: readonly BatchInsert<string | number>[] }
  | InsertPlainCommand
  | InsertBatchCommand
  | (Insert & { readonly kind: "insertBlocks"; readonly blocks: readonly DeviceBlock[] })
  | (Insert & { readonly kind: "insertRows"; readonly rows: readonly LooseRow[] })
  | { readonly kind: "createSeries"; readonly series: readonly SeriesDefinition[] }
  | EnsureSeriesCommand
  | AlterSeriesCommand
  | DeactivateTemplateCommand
  /**
   * A pattern also matches all series below it. Only the coordinator, which sees all groups, reports PATH_NOT_FOUND.
   */
  | (Restrictable & { readonly kind: "deleteSeries"; readonly patterns: readonly string[] })
  /** Times are inclusive. */
  | (Restrictable & {
      readonly kind: "deleteData";
      /** Asks the leader to remove the devices that have no points afterward. It is never in the log. */
      readonly removesEmpty?: boolean | undefined;
      /** Limits the deletion to some of the times between `from` and `to`. */
      readonly times?: DeletedTimes | undefined;
      /** For the leader only. It is never in the log. */
      readonly tested?: TestedValues | undefined;
      readonly patterns: readonly string[];
      readonly from: bigint;
      readonly to: bigint;
    })
  | ExpireCommand
  | ExpireDevicesCommand
  | WidenSeriesCommand
  | ImportCommand
  | ReplaceFileCommand
  | NameHistoryCommand
  | SetHorizonsCommand
  /** Deletes all series below the storage group. */
  | (Undoable & { readonly kind: "dropStorageGroup"; readonly storageGroup: string });

/** The decoded payload of a log entry: see `encodeCommand` and `decodeCommand`. */
export interface DecodedCommand {
  readonly request: RequestId | undefined;
  /**
   * True when a series may have other series below it. Early versions did not allow that, so their entries reject such
   * series, also on replay.
   */
  readonly pathsNest: boolean;
  /** The group epoch that the command is addressed to; see `ReplicaStorage.epoch`. */
  readonly epoch: number;
  readonly command: Command;
  /** Present when the group must record the command's changes for sync. Empty unless the command deletes. */
  readonly visible?: VisibleRows;
  readonly removal?: Removal;
}

/** A write as a leader receives it: a command whose single rows still have to be prepared for the log. */
export type Write =
  | Exclude<Command, { readonly kind: "insertRows" | "insertBatches" }>
  | { readonly kind: "insertBatches"; readonly inserts: readonly BatchInsert[] }
  | (Insert & { readonly kind: "insertRows"; readonly rows: readonly WrittenRow[] });
