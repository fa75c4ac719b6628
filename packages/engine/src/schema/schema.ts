import { type PathPattern, type SlotStrategy, slotOf, splitPath, splitSeries } from "@ringtide/common";
import type { DeviceFacts, OwnSchema, Pairs, Series, SeriesProperties, TagFilter } from "../api.ts";
import type { PropertyHistory } from "../property-history.ts";
import type { SeriesIds } from "../sources/source.ts";
import { afterNode, type Device, DeviceOrder, inPathOrder, nodesOf, seriesOf } from "./devices.ts";
import { SharedPairs } from "./pairs.ts";
import { NO_LAYOUT, NO_SERIES, RowTargets } from "./row-targets.ts";
import { NO_IDS, withNextId } from "./series-ids.ts";
import { hasTag, TagIndex } from "./tag-index.ts";
import { SchemaVersions } from "./versions.ts";

export type { Device };

/** A series before it has an id. */
export type NewSeries = Omit<Series, "id">;

/** If more series have a tag, a streaming scan filters them instead: sorting them would block the event loop. */
const MAX_SORTED = 50_000;

/** Approximate memory of a device and of a series. */
const DEVICE_BYTES = 500;
const SERIES_BYTES = 130;

/** The pool is cleared at this size, as unique names would make it grow forever. Some strings are then stored twice. */
const MAX_TEXTS = 4096;

/** Interns strings, because devices of the same model have the same measurement names. */
class SharedTexts {
  readonly #texts = new Map<string, string>();

  share(text: string): string {
    const known = this.#texts.get(text);
    if (known !== undefined) return known;
    if (this.#texts.size === MAX_TEXTS) this.#texts.clear();
    this.#texts.set(text, text);
    return text;
  }
}

/** Holds the devices and series of one replica in memory, and assigns their ids. */
export class Schema implements OwnSchema {
  readonly #strategy: SlotStrategy;
  readonly #devices = new Map<string, Device>();
  readonly rowTargets = new RowTargets(this.#devices);
  readonly #order = new DeviceOrder();
  readonly #texts = new SharedTexts();
  readonly #pairs = new SharedPairs();
  readonly #tags = new TagIndex((series) => this.find(series.device, series.measurement) === series);
  #aliasCount = 0;
  #nextDeviceId = 1;
  #nextSeriesId = 1;
  #seriesCount = 0;
  readonly #versions = new SchemaVersions();

  constructor(strategy: SlotStrategy) {
    this.#strategy = strategy;
  }

  get version(): symbol {
    return this.#versions.current;
  }

  grownSince(version: symbol): readonly string[] | undefined {
    return this.#versions.grownSince(version);
  }

  get seriesCount(): number {
    return this.#seriesCount;
  }

  get deviceCount(): number {
    return this.#devices.size;
  }

  get nextSeriesId(): number {
    return this.#nextSeriesId;
  }

  get sizeBytes(): number {
    return this.#devices.size * DEVICE_BYTES + this.#seriesCount * SERIES_BYTES;
  }

  get hasAliases(): boolean {
    return this.#aliasCount > 0;
  }

  get hasStoredTags(): boolean {
    return !this.#tags.isEmpty;
  }

  get nextIds(): { readonly device: number; readonly series: number } {
    return { device: this.#nextDeviceId, series: this.#nextSeriesId };
  }

  device(path: string): Device | undefined {
    return this.#devices.get(path);
  }

  find(device: string, measurement: string): Series | undefined {
    return this.#devices.get(device)?.byName.get(measurement);
  }

  findByAlias(device: string, alias: string): Series | undefined {
    return this.#devices.get(device)?.byAlias?.get(alias);
  }

  factsOf(device: string): DeviceFacts | undefined {
    const found = this.#devices.get(device);
    return found && { isAligned: found.isAligned, template: found.template };
  }

  ofDevice(device: string): readonly Series[] {
    const found = this.#devices.get(device);
    return found === undefined ? NO_SERIES : seriesOf(found);
  }

  /** True when a series has the path `device`, and no device has it yet. */
  isSeries(device: string): boolean {
    if (this.#devices.has(device) || splitPath(device).length < 3) return false;
    const above = splitSeries(device);
    return this.find(above.device, above.measurement) !== undefined;
  }

  /** Adds a new series, and its device if needed. `isAligned` applies only to a new device. */
  add(series: NewSeries, isAligned = false): Series {
    const path = series.device;
    const device = this.#devices.get(path) ?? this.#newDevice(this.#nextDeviceId++, path, isAligned);
    return this.#append(device, this.#nextSeriesId++, series);
  }

  /** Restores a stored device and its series with their ids. */
  restore(
    id: number,
    path: string,
    series: readonly Series[],
    isAligned: boolean,
    alteredAt?: number,
    history?: PropertyHistory,
  ): void {
    const device = this.#newDevice(id, path, isAligned);
    device.alteredAt = alteredAt;
    device.history = history;
    device.series = series.map((one) => this.#append(device, one.id, one));
  }

  /** Replaces all properties of a series. */
  change(device: Device, old: Series, { alias, tags, attributes, settings }: SeriesProperties): void {
    // Overwriting preserves the creation order, and lets the tag index see that the old object is stale.
    const series = { ...old, alias, tags, attributes, settings };
    device.byName.set(old.measurement, series);
    this.#forget(device, 1);
    this.#unlink(device, old);
    this.#link(device, old.id, series);
  }

  /** Consumes a series id to mark the alteration, so that change ranges detect it the way they detect new series. */
  noteAltered(device: Device): number {
    device.alteredAt = this.#nextSeriesId++;
    return device.alteredAt;
  }

  restoreNextIds(ids: { readonly device: number; readonly series: number }): void {
    this.#nextDeviceId = ids.device;
    this.#nextSeriesId = ids.series;
  }

  #newDevice(id: number, path: string, isAligned: boolean): Device {
    const device: Device = {
      id,
      path,
      slot: slotOf(path, this.#strategy),
      byName: new Map(),
      byAlias: undefined,
      alteredAt: undefined,
      history: undefined,
      isAligned,
      template: undefined,
      templateSeries: 0,
      series: undefined,
      seriesIds: NO_IDS,
      rowSeries: NO_SERIES,
      rowIds: 0,
      rowLayout: NO_LAYOUT,
      mayHaveExtras: false,
      deletedAt: 0,
      isGone: false,
    };
    this.#devices.set(path, device);
    this.#order.add(device);
    return device;
  }

  #append(device: Device, id: number, given: NewSeries): Series {
    device.seriesIds = withNextId(device.seriesIds, id);
    return this.#link(device, id, given);
  }

  #link(device: Device, id: number, given: NewSeries): Series {
    const series = this.#tags.add(given.tags, (tags) => this.#compact(id, device.path, given, tags));
    device.byName.set(series.measurement, series);
    device.series = undefined;
    device.mayHaveExtras ||= (series.tags ?? series.alias ?? series.template) !== undefined;
    this.#versions.grew(device.path);
    this.#seriesCount++;
    if (series.alias !== undefined) {
      device.byAlias = (device.byAlias ?? new Map<string, Series>()).set(series.alias, series);
      this.#aliasCount++;
    }
    if (series.template !== undefined) {
      device.template = series.template;
      device.templateSeries++;
    }
    return series;
  }

  /** Each field uses memory even when undefined, so the common kinds of series get only the fields that they need. */
  #compact(id: number, device: string, given: NewSeries, tags: Pairs | undefined): Series {
    const texts = this.#texts;
    const { type, meaning } = given;
    const measurement = texts.share(given.measurement);
    const encoding = texts.share(given.encoding);
    const compression = texts.share(given.compression);
    const alias = given.alias && texts.share(given.alias);
    const template = given.template && texts.share(given.template);
    const attributes = this.#pairs.share(given.attributes);
    const settings = this.#pairs.share(given.settings);
    if ((alias ?? attributes ?? settings ?? meaning ?? template) !== undefined)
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
      };
    if (tags !== undefined) return { id, device, measurement, type, encoding, compression, tags };
    return { id, device, measurement, type, encoding, compression };
  }

  /** Call it when `count` series of the device are replaced or removed. */
  #forget(device: Device, count: number): void {
    device.series = undefined;
    device.rowSeries = NO_SERIES;
    device.rowLayout = NO_LAYOUT;
    this.#versions.changed();
    this.#seriesCount -= count;
  }

  /** Call it once `byName` no longer has this object. */
  #unlink(device: Device, series: Series): void {
    this.#tags.removed(series);
    if (series.alias !== undefined && device.byAlias?.delete(series.alias)) this.#aliasCount--;
    if (series.template !== undefined && --device.templateSeries === 0) device.template = undefined;
  }

  /** Removes series, and their device if it has no others. The device must have all of them. */
  remove(device: Device, ids: SeriesIds): void {
    const isWhole = ids.size === device.byName.size;
    // One entry may remove a whole fleet, so its series are not even looked at unless that is needed.
    const all = isWhole && !device.mayHaveExtras ? NO_SERIES : seriesOf(device);
    if (isWhole) device.byName.clear();
    for (const series of all) {
      if (!ids.has(series.id)) continue;
      device.byName.delete(series.measurement);
      this.#unlink(device, series);
    }
    this.#forget(device, ids.size);
    device.seriesIds = undefined;
    if (!isWhole) return;
    this.#devices.delete(device.path);
    device.isGone = true;
    this.#order.removed();
  }

  /** The device with this path and those below it, in the order of their series' paths. All devices for "". */
  devicesBelow(path: string): readonly Device[] {
    return this.#order.below(path);
  }

  devices(): Iterable<Device> {
    return this.#devices.values();
  }

  *match(pattern: PathPattern, options: { readonly prefix: boolean }): Generator<Series> {
    const { nodes, exactPrefix } = pattern;
    if (exactPrefix.length === nodes.length) {
      const own = this.find(nodes.slice(0, -1).join("."), nodes.at(-1) ?? "");
      if (own !== undefined) yield own;
      if (!options.prefix || pattern.hasFixedDepth) return;
    }
    const isAll = pattern.takesAllBelow;
    let path: string[] = [];
    let lastDevice = "";
    for (const some of inPathOrder(this.#order.below(exactPrefix.join("."))))
      for (const series of some) {
        if (isAll) {
          yield series;
          continue;
        }
        if (series.device !== lastDevice) path = splitPath(series.device);
        lastDevice = series.device;
        path.push(series.measurement);
        if (options.prefix ? pattern.matchesPrefixOf(path) : pattern.matches(path)) yield series;
        path.pop();
      }
  }

  *matchTag(pattern: PathPattern, options: { readonly prefix: boolean }, filter: TagFilter): Generator<Series> {
    const tagged = this.#tags.find(filter, MAX_SORTED);
    if (tagged === undefined) {
      for (const series of this.match(pattern, options)) if (hasTag(series, filter)) yield series;
      return;
    }
    const matches = (nodes: string[]) => (options.prefix ? pattern.matchesPrefixOf(nodes) : pattern.matches(nodes));
    const found = tagged
      .map((series) => ({ series, path: `${series.device}.${series.measurement}` }))
      .filter(({ path }) => matches(splitPath(path)));
    for (const { series } of found.sort((a, b) => (a.path < b.path ? -1 : 1))) yield series;
  }

  *matchDevices(pattern: PathPattern, onePerNodeAt?: number): Generator<string> {
    const prefix = pattern.exactPrefix.join(".");
    const isAll = pattern.takesAllBelow;
    const devices = this.#order.below(prefix);
    for (let at = 0; at < devices.length; at++) {
      const device = devices[at] as Device;
      const isBelow = isAll && device.path.length > prefix.length;
      if (device.isGone || !(isBelow || pattern.matchesPrefixOf(nodesOf(device)))) continue;
      yield device.path;
      if (onePerNodeAt !== undefined) at = afterNode(devices, at, onePerNodeAt) - 1;
    }
  }
}
