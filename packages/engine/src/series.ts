import type { PathPattern } from "@ringtide/common";
import type { DataType, KnownPath, LogicalType, RowLayout } from "@ringtide/tsfile";

/** String key-value pairs. In a stored series they are sorted by key, never empty, and shared with other series. */
export type Pairs = ReadonlyMap<string, string>;

/** User-defined metadata of a series. It does not affect how points are stored. */
export interface SeriesProperties {
  /** A second name for the series, unique among the names and aliases of its device. */
  readonly alias?: string | undefined;
  readonly tags?: Pairs | undefined;
  readonly attributes?: Pairs | undefined;
  /** Deadbands and the like, such as `LOSS` and `COMPDEV`. */
  readonly settings?: Pairs | undefined;
}

/** How a series got its type. Both fields require the feature `widening`. */
export interface TypeOrigin {
  /** True if an insert without declared types created the series as INT64. A fraction may then widen it. */
  readonly isInferred?: true | undefined;
  /** The type with which a widened series was created. Its stored columns and its inserts may still be narrower. */
  readonly widenedFrom?: DataType | undefined;
}

/** The optional fields of a series. */
export interface SeriesExtras extends SeriesProperties, TypeOrigin {
  readonly meaning?: LogicalType | undefined;
  /** The name of the template from which the series came. */
  readonly template?: string | undefined;
}

/**
 * A series in the schema. Its group never reuses `id`, not even for a new series with the same path. Each lookup
 * returns a new object, so compare series by id.
 */
export interface Series extends SeriesExtras {
  readonly id: number;
  readonly device: string;
  readonly measurement: string;
  readonly type: DataType;
  readonly encoding: string;
  readonly compression: string;
}

export interface DeviceFacts {
  /** The tags and attributes that new series inherit, by `deviceKey`. */
  readonly pairs?: Pairs | undefined;
  /** Only a label: aligned and unaligned devices are stored the same way. */
  readonly isAligned: boolean;
  /** The template that created series of this device. There is at most one. */
  readonly template: string | undefined;
}

/** Identifies a device and its list of series. Read it at once, because it may follow later changes. */
export interface DeviceEntry {
  /** The group never reuses it. */
  readonly id: number;
  /** Devices of one schema with the same kind have the same measurements and types. 0 promises nothing. */
  readonly kind: number;
  readonly aliasCount: number;
}

/** Selects the series that have a tag with this value. */
export interface TagFilter {
  readonly key: string;
  readonly value: string;
  /** True when the tag's value only has to contain `value`. */
  readonly isPart: boolean;
}

/** The devices and series of one replica. */
export interface SchemaView {
  /** Changes whenever a series or its properties change. No two schemas share a version. */
  readonly version: symbol;
  /**
   * The devices that got new series since an earlier version, possibly with repeats. Undefined if a series was altered or
   * removed since then, or if that was more than some thousand devices ago.
   */
  grownSince(version: symbol): readonly string[] | undefined;
  /** Like `grownSince`, but also lists the devices whose series were altered or removed. */
  changedSince(version: symbol): readonly string[] | undefined;
  readonly seriesCount: number;
  readonly deviceCount: number;
  /** False when no series has an alias. */
  readonly hasAliases: boolean;
  /** False when no series stores a tag. */
  readonly hasStoredTags: boolean;
  /** Does not resolve aliases; neither do patterns. */
  find(device: string, measurement: string): Series | undefined;
  findByAlias(device: string, alias: string): Series | undefined;
  /** The series of a device in creation order. Empty when there is no such device. */
  ofDevice(device: string): readonly Series[];
  device(path: string): DeviceEntry | undefined;
  /** Describes a device, or returns undefined if it does not exist. */
  factsOf(device: string): DeviceFacts | undefined;
  /** The matching series in order of path, by code units. With `prefix`, a pattern also matches all series below it. */
  match(pattern: PathPattern, options: { readonly prefix: boolean }): Iterable<Series>;
  /** Like `match`, but returns only the series that have the tag. Uses the tag index. */
  matchTag(pattern: PathPattern, options: { readonly prefix: boolean }, filter: TagFilter): Iterable<Series>;
  /**
   * Paths of the devices that match or lie below a match. They are sorted as if each ended with a dot, which is the
   * order of the series below them. With `onePerNodeAt`, it may skip all but the first device at or below each node of
   * that level. The pattern must then have no wildcards.
   */
  matchDevices(pattern: PathPattern, onePerNodeAt?: number): Iterable<string>;
}

/** The schema of a replica, with the lookup that its write path needs. */
export interface OwnSchema extends SchemaView {
  /** The id of the next new series. Data files store ids in 32 bits. */
  readonly nextSeriesId: number;
  /** The estimated memory of the devices and series. */
  readonly sizeBytes: number;
  /** How many additional series the long device paths and measurement names count as under max_series. */
  readonly nameWeight: number;
  /** `seriesCount` and `nameWeight` together, for each tenant that has series. */
  seriesByTenant(): Iterable<readonly [tenant: string, series: number]>;
  /** The paths of all devices, unsorted. An iteration may go on while devices are added and removed. */
  devicePaths(): Iterable<string>;
  /** `deviceIdOf` returns undefined unless all series of the layout exist with matching types. */
  readonly rowTargets: { deviceIdOf(device: string, layout: RowLayout, known?: KnownPath): number | undefined };
}

/** Says which devices may expire; see `ReplicaStorage.findEmptyDevices`. */
export interface EmptyDevicesRequest {
  /** The time before which a device's points have expired. Undefined for a device that must stay. */
  readonly cutoffOf: (device: string) => bigint | undefined;
  /** The ids of the cluster's change feeds. A feed that the group does not know yet lacks everything. */
  readonly feeds: readonly number[];
  /** Also finds devices that have the units of a birth. Requires the feature `birthUnits`: earlier replicas keep those. */
  readonly takesBirthUnits?: boolean;
}

/** Devices for one `expireDevices` command. A device that is created again gets another id. */
export interface EmptyDevices {
  readonly devices: readonly { readonly id: number; readonly path: string }[];
  /** The last FLUSH that the replica has applied. */
  readonly flushIndex: number;
}

/** Returns the series whose tags satisfy a condition. */
export type TagTest = (series: readonly Series[]) => Promise<ReadonlySet<Series>>;
