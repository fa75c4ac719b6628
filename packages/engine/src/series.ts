import type { PathPattern } from "@ringtide/common";
import type { DataType, Meaning, RowLayout } from "@ringtide/tsfile";

/** Texts by key. Those of a stored series are in the order of their keys, never empty, and shared with other series. */
export type Pairs = ReadonlyMap<string, string>;

/** What users say of a series. None of it changes how points are stored. */
export interface SeriesProperties {
  /** A second name within the device. No other series there has it, as name or as alias. */
  readonly alias?: string | undefined;
  readonly tags?: Pairs | undefined;
  readonly attributes?: Pairs | undefined;
  /** Deadbands and the like, such as `LOSS` and `COMPDEV`. */
  readonly settings?: Pairs | undefined;
}

/** All that a series may have or lack. */
export interface SeriesExtras extends SeriesProperties {
  readonly meaning?: Meaning | undefined;
  /** The name of the template from which the series came. */
  readonly template?: string | undefined;
}

/**
 * A series of the schema. `id` is never used again in its group, not even for a new series of the same path. A change of
 * its properties makes another object with the same id.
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
  /** Only a word: all devices are stored alike. */
  readonly isAligned: boolean;
  /** The template of which the device has series. There is one at most. */
  readonly template: string | undefined;
}

/** Asks for the series that have a tag with this value. */
export interface TagFilter {
  readonly key: string;
  readonly value: string;
  /** True when the tag's value only has to contain `value`. */
  readonly isPart: boolean;
}

/** The devices and series of one replica. */
export interface SchemaView {
  /** Another one after each change of a series or of its properties. No two schemas have the same. */
  readonly version: symbol;
  readonly seriesCount: number;
  readonly deviceCount: number;
  /** False when no series has an alias. */
  readonly hasAliases: boolean;
  /** Aliases do not count here, nor in patterns. */
  find(device: string, measurement: string): Series | undefined;
  findByAlias(device: string, alias: string): Series | undefined;
  /** The series of a device in creation order. Empty when there is no such device. */
  ofDevice(device: string): readonly Series[];
  /** Undefined when there is no such device. */
  factsOf(device: string): DeviceFacts | undefined;
  /** The matching series in order of path, by code units. With `prefix`, a pattern also matches all series below it. */
  match(pattern: PathPattern, options: { readonly prefix: boolean }): Iterable<Series>;
  /** Those series of `match` that have the tag, in the same order. They are found by an index. */
  matchTag(pattern: PathPattern, options: { readonly prefix: boolean }, filter: TagFilter): Iterable<Series>;
  /**
   * Paths of the devices that match or lie below a match. They are sorted as if each ended with a dot, which is the
   * order of the series below them.
   */
  matchDevices(pattern: PathPattern): Iterable<string>;
}

/** The schema of a replica, as its writes see it. */
export interface OwnSchema extends SchemaView {
  /** `find` returns undefined unless all series of the layout exist, and have its types. */
  readonly rowTargets: { find(device: string, layout: RowLayout): object | undefined };
}
