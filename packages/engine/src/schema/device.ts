import { tagsInPath } from "@ringtide/common";
import type { DeviceFacts, Pairs, Series, SeriesProperties } from "../api.ts";
import type { PropertyHistory } from "../property-history.ts";
import type { DeviceEntry } from "../series.ts";
import { IdRange, seriesIdsOf } from "../sources/series-ids.ts";
import type { SeriesIds } from "../sources/source.ts";
import { devicePairsOf, fitsLimit, hasDevicePairs, withInherited } from "./device-pairs.ts";
import { type Format, type Layout, type Layouts, NO_SERIES, type SharedFormat } from "./layouts.ts";
import { nameBytes } from "./name-sizes.ts";

/** The `rowLayout` of a device that has had no unencoded row since it last lost a series. */
const NO_ROW_LAYOUT = 0;

/** Approximate memory of a device without its path's characters, of a listed id, and of properties. */
const DEVICE_BYTES = 280;
const ID_BYTES = 12;
const PROPERTIES_BYTES = 32;
const ALIAS_BYTES = 120;
const PAIR_BYTES = 100;

/** The id of a device's first series if all are consecutive, otherwise the id of each. A list only grows. */
type Ids = number | number[];

/** The properties of the series of one device. */
interface Properties {
  /** By position. Undefined for a series without any. */
  readonly list: (SeriesProperties | undefined)[];
  /** The position of each series that has an alias. */
  aliases: Map<string, number> | undefined;
  /** The number of series that have properties. */
  count: number;
  /** The number of series that have the device's pairs. */
  heirs: number;
  sizeBytes: number;
}

/**
 * A device of the group, with its series. It stores no object per series: a series is a position in a shared layout,
 * and `Series` objects are made on demand. The group never reuses the id of a device or a series.
 *
 * Only `Schema` may call the methods that change series.
 */
export class Device implements DeviceFacts, DeviceEntry {
  readonly id: number;
  readonly path: string;
  readonly slot: number;
  isAligned: boolean;
  /** See StoredDevice. */
  alteredAt: number | undefined = undefined;
  /** See StoredDevice. */
  history: PropertyHistory | undefined = undefined;
  /** The series ids of its last unencoded row, or the first one if they are consecutive. A list is never changed. */
  rowIds: number | readonly number[] = 0;
  /** The number of that row's layout; see `RowTargets`. */
  rowLayout = NO_ROW_LAYOUT;
  /** The log position of its last deletion since the replica was opened, or 0. */
  deletedAt = 0;
  /** True if its record has changed since the last FLUSH. */
  isChanged = false;
  #layout = NO_SERIES;
  #count = 0;
  #ids: Ids = 0;
  #seriesIds: SeriesIds | undefined;
  #properties: Properties | undefined;

  constructor(id: number, path: string, slot: number, isAligned: boolean) {
    this.id = id;
    this.path = path;
    this.slot = slot;
    this.isAligned = isAligned;
  }

  /** The device has the first `seriesCount` series of this layout. */
  get layout(): Layout {
    return this.#layout;
  }

  get seriesCount(): number {
    return this.#count;
  }

  /** See `DeviceEntry`. */
  get kind(): number {
    return this.#layout.kinds[this.#count] as number;
  }

  /** Undefined unless the ids of its series are consecutive. */
  get firstSeriesId(): number | undefined {
    return typeof this.#ids === "number" ? this.#ids : undefined;
  }

  /** True once its last series was removed. */
  get isGone(): boolean {
    return this.#count === 0;
  }

  get template(): string | undefined {
    const { templateAt, formats } = this.#layout;
    return templateAt >= 0 && templateAt < this.#count ? formats[templateAt]?.template : undefined;
  }

  /** True if a series has an alias, tags, attributes or settings. */
  get hasProperties(): boolean {
    return this.#properties !== undefined;
  }

  /** True if a series stores another value for a tag in the device's path. */
  get hidesPathTags(): boolean {
    const list = this.#properties?.list;
    if (list === undefined) return false;
    const ofPath = tagsInPath(this.path).entries();
    return ofPath.some(([key, value]) => list.some((series) => (series?.tags?.get(key) ?? value) !== value));
  }

  /** The tags and attributes of the device. In a sync target the copies can differ, and the oldest series decides. */
  get pairs(): Pairs | undefined {
    const oldest = this.#properties?.heirs ? this.#properties.list.find(hasDevicePairs) : undefined;
    return oldest && devicePairsOf(oldest);
  }

  /** Adds the device's pairs to a new series, unless they do not fit. CREATE then fails, and sync and UNDO report it. */
  passOn<T extends SeriesProperties>(series: T): T {
    const { pairs } = this;
    if (pairs === undefined) return series;
    const heir = withInherited(series, pairs);
    return fitsLimit(heir) ? heir : series;
  }

  get aliasCount(): number {
    return this.#properties?.aliases?.size ?? 0;
  }

  /** The estimated memory of the device, without its layout and its tags. */
  get sizeBytes(): number {
    const idBytes = typeof this.#ids === "number" ? 0 : this.#count * ID_BYTES;
    return DEVICE_BYTES + nameBytes(this.path) + idBytes + (this.#properties?.sizeBytes ?? 0);
  }

  /** The ids of all its series. Deletions of the whole device share them. */
  get seriesIds(): SeriesIds {
    const ids = this.#ids;
    this.#seriesIds ??= typeof ids === "number" ? new IdRange(ids, this.#count) : seriesIdsOf(ids.slice());
    return this.#seriesIds;
  }

  /** The position of a series in creation order, or -1. Position `guess` is tried first. */
  positionOf(measurement: string, guess = 0): number {
    const position = this.#layout.positionOf(measurement, guess);
    return position < this.#count ? position : -1;
  }

  idAt(position: number): number {
    return idAt(this.#ids, position);
  }

  nameAt(position: number): string {
    return this.#layout.names[position] as string;
  }

  formatAt(position: number): SharedFormat {
    return this.#layout.formats[position] as SharedFormat;
  }

  propertiesAt(position: number): SeriesProperties | undefined {
    return this.#properties?.list[position];
  }

  seriesAt(position: number): Series {
    return seriesOf(
      this.idAt(position),
      this.path,
      this.nameAt(position),
      this.formatAt(position),
      this.propertiesAt(position),
    );
  }

  find(measurement: string, guess = 0): Series | undefined {
    const position = this.positionOf(measurement, guess);
    return position < 0 ? undefined : this.seriesAt(position);
  }

  findByAlias(alias: string): Series | undefined {
    const position = this.#properties?.aliases?.get(alias);
    return position === undefined ? undefined : this.seriesAt(position);
  }

  /** All series in creation order. */
  series(): Series[] {
    const all = new Array<Series>(this.#count);
    for (let position = 0; position < this.#count; position++) all[position] = this.seriesAt(position);
    return all;
  }

  /** Returns a function that makes the current series later, whatever happens to the device meanwhile. */
  captureSeries(): () => readonly Series[] {
    const { path } = this;
    const { names, formats } = this.#layout;
    const [count, ids, properties] = [this.#count, this.#ids, this.#properties?.list.slice()];
    return () => {
      const all = new Array<Series>(count);
      for (let at = 0; at < count; at++)
        all[at] = seriesOf(idAt(ids, at), path, names[at] as string, formats[at] as Format, properties?.[at]);
      return all;
    };
  }

  append(layouts: Layouts, id: number, measurement: string, format: Format): void {
    const [count, ids] = [this.#count, this.#ids];
    if (count === 0) this.#ids = id;
    else if (typeof ids !== "number") ids.push(id);
    else if (id !== ids + count) this.#ids = Array.from({ length: count + 1 }, (_, at) => (at < count ? ids + at : id));
    this.#layout = layouts.extend(this.#layout, count, measurement, format);
    this.#count++;
    this.#seriesIds = undefined;
  }

  /** Gives a new device the same series as `model`, without properties, and with consecutive ids. */
  copySeries(model: Device, firstId: number): void {
    this.#layout = model.#layout;
    this.#count = model.#count;
    this.#ids = firstId;
    this.#layout.addUser(this.#count);
  }

  setProperties(position: number, given: SeriesProperties | undefined): void {
    const all = this.#properties ?? { list: [], aliases: undefined, count: 0, heirs: 0, sizeBytes: 0 };
    while (all.list.length <= position) all.list.push(undefined);
    const old = all.list[position];
    all.list[position] = given;
    if (old?.alias !== undefined) all.aliases?.delete(old.alias);
    if (given?.alias !== undefined) all.aliases = (all.aliases ?? new Map<string, number>()).set(given.alias, position);
    all.count += Number(given !== undefined) - Number(old !== undefined);
    all.heirs += Number(hasDevicePairs(given)) - Number(hasDevicePairs(old));
    all.sizeBytes += bytesOf(given) - bytesOf(old);
    this.#properties = all.count === 0 ? undefined : all;
  }

  /** Removes all series. */
  clear(layouts: Layouts): void {
    layouts.release(this.#layout, this.#count);
    this.#layout = NO_SERIES;
    this.#count = 0;
    this.#ids = 0;
    this.#seriesIds = undefined;
    this.#properties = undefined;
    this.rowIds = 0;
    this.rowLayout = NO_ROW_LAYOUT;
  }
}

function idAt(ids: Ids, position: number): number {
  return typeof ids === "number" ? ids + position : (ids[position] as number);
}

function seriesOf(
  id: number,
  device: string,
  measurement: string,
  format: Format,
  properties: SeriesProperties | undefined,
): Series {
  const { type, encoding, compression, meaning, template, isInferred, widenedFrom } = format;
  if ((properties ?? meaning ?? template ?? isInferred ?? widenedFrom) === undefined)
    return { id, device, measurement, type, encoding, compression };
  const { alias, tags, attributes, settings } = properties ?? {};
  return {
    id,
    device,
    measurement,
    type,
    encoding,
    compression,
    tags,
    alias,
    attributes,
    settings,
    meaning,
    template,
    isInferred,
    widenedFrom,
  };
}

function bytesOf(properties: SeriesProperties | undefined): number {
  if (properties === undefined) return 0;
  const { alias, attributes, settings } = properties;
  const pairs = (attributes?.size ?? 0) + (settings?.size ?? 0);
  return PROPERTIES_BYTES + (alias === undefined ? 0 : ALIAS_BYTES + nameBytes(alias)) + pairs * PAIR_BYTES;
}
