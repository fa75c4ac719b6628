import type { RequestId } from "@ringtide/common";
import type { DataType, Meaning, PlainRow } from "@ringtide/tsfile";
import type { Border } from "./feeds/feed.ts";
import type { KnownSplit, Origin, RangePlace } from "./feeds/origins.ts";
import type { VisibleRows } from "./feeds/visible-rows.ts";
import type { Pairs, SeriesExtras, SeriesProperties } from "./series.ts";

/** Rows of one device as one encoded block. `measurements[i]` names the block's column i. */
export interface DeviceBlock {
  readonly device: string;
  readonly measurements: readonly string[];
  readonly block: Uint8Array;
  /** By column: the meanings of the series that the block creates. Series that exist keep theirs. */
  readonly meanings?: readonly (Meaning | undefined)[] | undefined;
}

/**
 * A value of a single row as it was written, before the type of its series is known. `text` is the text that was typed,
 * if the value alone does not tell it (`1.50`).
 */
export type LooseValue =
  | { readonly kind: "boolean"; readonly value: boolean; readonly text?: string }
  | { readonly kind: "integer"; readonly value: bigint; readonly text?: string }
  | { readonly kind: "decimal"; readonly value: number; readonly text?: string }
  /** `ticks`: the time that the text reads as in the zone of its writer, if it does. */
  | { readonly kind: "text"; readonly value: string; readonly ticks?: bigint }
  /** Its `blobText`. */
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
  /** Undefined when the client gave none: the leader sets it. */
  readonly time: bigint | undefined;
}

/**
 * How numbers of single rows are stored. `exact`: new series are DOUBLE, and a number that its series would change is
 * refused. The others are for clients of IoTDB: a number takes the nearest value that its series has, and new series are
 * FLOAT or DOUBLE.
 */
export type NumberRules = "exact" | "float" | "double";

export interface SeriesDefinition extends SeriesExtras {
  readonly path: string;
  readonly type: DataType;
  readonly encoding: string;
  readonly compression: string;
  /** True when the device is aligned, if this series creates it. */
  readonly isAligned?: boolean | undefined;
}

/** Creates those of the series that are missing. A repeat changes nothing. */
export interface EnsureSeriesCommand {
  readonly kind: "ensureSeries";
  readonly series: readonly SeriesDefinition[];
  /**
   * `keep`: a series that exists stays as it is. `replace`, for copies: it gets the properties of its definition and no
   * others, and its device is aligned or not as the definition says. Names are then taken from whoever has them as alias.
   */
  readonly existing: "keep" | "replace";
}

/** A change of the properties of a series. A key is that of a tag, or else that of an attribute. */
export type Alteration =
  | { readonly kind: "rename"; readonly from: string; readonly to: string }
  /** Gives other values to keys that exist. */
  | { readonly kind: "set"; readonly pairs: Pairs }
  /** Keys that do not exist are no error. */
  | { readonly kind: "drop"; readonly keys: readonly string[] }
  | { readonly kind: "addTags" | "addAttributes"; readonly pairs: Pairs }
  /** Adds or overwrites what it names. */
  | ({ readonly kind: "upsert" } & Omit<SeriesProperties, "settings">);

export interface AlterSeriesCommand {
  readonly kind: "alterSeries";
  readonly path: string;
  readonly alteration: Alteration;
}

/** Deletes the series that came from a template, with their points. Its outcome counts devices. */
export interface DeactivateTemplateCommand {
  readonly kind: "deactivateTemplate";
  /** Of devices, as for `SchemaView.matchDevices`. */
  readonly patterns: readonly string[];
  /** Undefined: whichever a device has. */
  readonly template: string | undefined;
}

interface Insert {
  /** True when the devices that the insert creates are aligned. */
  readonly isAligned?: boolean;
}

interface OfDevice {
  readonly device: string;
  readonly measurements: readonly string[];
}

/** What a copy needs to merge the properties of a series with its own. */
export interface PropertyChange {
  /** The properties at the source when the range began. Undefined: unknown, because release 0.3.0 did not record them. */
  readonly before: SeriesProperties | undefined;
  /** True when another series of the source has given up, within the range, the alias that this one has now. */
  readonly isAliasFreed?: boolean;
  /** The same for the name of this series. */
  readonly isNameFreed?: boolean;
  /** True once the receiver knows of the conflicts. Until then the leader refuses the item with SOURCE_CONFLICT. */
  readonly isReported?: boolean;
}

export type DeletionItem = Extract<ImportItem, { readonly kind: "deletion" }>;
export type SeriesItem = Extract<ImportItem, { readonly kind: "series" }>;

/** A part of the range of a feed, as a copy takes it. */
export type ImportItem = { readonly place: RangePlace } & (
  | (OfDevice & {
      /** See `beginRange`. */
      readonly kind: "begin";
      /** The range follows the one that ended there. Undefined: it is the first. */
      readonly done: Border | undefined;
    })
  | (OfDevice & {
      readonly kind: "deletion";
      /** True when the series themselves were deleted. */
      readonly dropsSeries: boolean;
      readonly from: bigint;
      readonly to: bigint;
      /**
       * True when it may only take effect on series that have no rows in its time range. The rows that the source had were
       * deleted by earlier items, so any others are not the source's to delete. The leader checks this.
       */
      readonly isGuarded?: boolean;
    })
  /** `measurements` has one name. Without `change`, the properties replace all that the series has, as in release 0.3.0. */
  | (OfDevice & SeriesDefinition & { readonly kind: "series"; readonly change?: PropertyChange | undefined })
  | (DeviceBlock & { readonly kind: "rows" })
);

/** A series of an import that the group cannot take as it is. SOURCE_CONFLICT lists them as `details.conflicts`. */
export interface ImportConflict {
  readonly place: RangePlace;
  readonly measurement: string;
  /** For the operator of the source. */
  readonly reason: string;
}

/** Takes over what another cluster has, from the range of a feed. What the group has of it already has no effect. */
export interface ImportCommand {
  readonly kind: "import";
  readonly origin: Origin;
  /** Where the range ends. */
  readonly border: Border;
  /** A random number, another one whenever the rows of the range may come in other blocks. */
  readonly cut: number;
  /**
   * What the items know of splits: of the origin, and of the groups from which it has split off. What comes later from one of
   * these groups, and was read before the split, is refused: it could replace what the parts have sent since.
   */
  readonly splits: readonly KnownSplit[];
  /** In order of their places, and all of one kind. */
  readonly items: readonly ImportItem[];
}

/** Deletes points of these devices up to a time, because their time to live is over. Copies outside keep them. */
export interface ExpireCommand {
  readonly kind: "expireData";
  readonly devices: readonly string[];
  readonly to: bigint;
  /** The copies of these feeds lack some of the points, the oldest of which is not before `from`. */
  readonly lackedBy: readonly number[];
  readonly from: bigint;
}

/** What is known of a data file before it is there. */
export interface FileContentIdentity {
  readonly sizeBytes: number;
  readonly digest: string;
  readonly points: number;
}

/** Puts another file in the place of a damaged one of which no replica has all. What the new file lacks is lost. */
export interface ReplaceFileCommand {
  readonly kind: "replaceFile";
  /** The damaged file: its index and digest. */
  readonly file: { readonly index: number; readonly digest: string };
  /** Undefined: nothing of the file is left. */
  readonly by: FileContentIdentity | undefined;
}

/** The plain rows of one request. They take effect together, or are declined. */
export interface PlainInsert {
  readonly request: RequestId;
  readonly rows: readonly PlainRow[];
}

/** A command of a data group's log. It takes effect as a whole or not at all. So does each of several plain inserts. */
export type Command =
  | { readonly kind: "insertPlain"; readonly inserts: readonly PlainInsert[] }
  | (Insert & { readonly kind: "insertBlocks"; readonly blocks: readonly DeviceBlock[] })
  | (Insert & { readonly kind: "insertRows"; readonly rows: readonly LooseRow[] })
  | { readonly kind: "createSeries"; readonly series: readonly SeriesDefinition[] }
  | EnsureSeriesCommand
  | AlterSeriesCommand
  | DeactivateTemplateCommand
  /** A pattern also matches all series below it. The coordinator, which asks all groups, answers PATH_NOT_FOUND. */
  | { readonly kind: "deleteSeries"; readonly patterns: readonly string[] }
  /** Times are inclusive. */
  | { readonly kind: "deleteData"; readonly patterns: readonly string[]; readonly from: bigint; readonly to: bigint }
  | ExpireCommand
  | ImportCommand
  | ReplaceFileCommand
  /** Deletes all series below the storage group. */
  | { readonly kind: "dropStorageGroup"; readonly storageGroup: string };

/** The decoded payload of a log entry: see `encodeCommand` and `decodeCommand`. */
export interface DecodedCommand {
  readonly request: RequestId | undefined;
  /**
   * True when a series may have other series below it. Entries of early versions, which did not allow that, refuse such
   * series, also when they are applied again.
   */
  readonly pathsNest: boolean;
  /** The epoch of the group for which the command was made; see ReplicaStorage. */
  readonly epoch: number;
  readonly command: Command;
  /** Present when the group has to record for sync what the command changes. Empty unless the command deletes. */
  readonly visible?: VisibleRows;
}

/**
 * The rules by which a write is accepted and its values are converted. "first release" holds while nodes of the first
 * release may be members, so that the result does not depend on who leads. Rows in the format of `encodeWrittenRows`,
 * which only later releases write, always follow the newest rules.
 */
export type WriteRules = "first release" | "newest";

/** What a leader is asked to write: a command, except that the leader must prepare single rows for the log. */
export type Write =
  | Exclude<Command, { readonly kind: "insertRows" }>
  | (Insert & { readonly kind: "insertRows"; readonly rows: readonly WrittenRow[] });
