import { nodesOf, type PathPattern, parentOf, type SlotStrategy, slotOf, splitPath } from "@ringtide/common";
import type { DeviceFacts, OwnSchema, Series, SeriesProperties, TagFilter } from "../api.ts";
import type { PropertyHistory } from "../property-history.ts";
import type { SeriesIds } from "../sources/source.ts";
import { Device } from "./device.ts";
import { afterNode, DeviceOrder, inPathOrder } from "./device-order.ts";
import { DeviceTable } from "./device-table.ts";
import { Layouts } from "./layouts.ts";
import { nameWeight } from "./name-sizes.ts";
import { SharedPairs } from "./pairs.ts";
import { RowTargets } from "./row-targets.ts";
import { hasTag, TagIndex } from "./tag-index.ts";
import { TenantCounts } from "./tenant-counts.ts";
import { SchemaVersions } from "./versions.ts";

export type { Device };

/** A series before it has an id. */
export type NewSeries = Omit<Series, "id">;

/** If more series have a tag, a streaming scan filters them instead: sorting them would block the event loop. */
const MAX_SORTED = 50_000;

/** Holds the devices and series of one replica in memory, and assigns their ids. */
export class Schema implements OwnSchema {
  readonly #strategy: SlotStrategy;
  readonly #devices = new Map<string, Device>();
  readonly table = new DeviceTable();
  readonly rowTargets = new RowTargets(this.#devices, this.table);
  readonly #order = new DeviceOrder();
  readonly #layouts = new Layouts();
  readonly #pairs = new SharedPairs();
  readonly #tags = new TagIndex();
  readonly #tenants = new TenantCounts();
  #deviceBytes = 0;
  #nameWeight = 0;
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

  /** See `SchemaVersions.generation`. */
  get generation(): number {
    return this.#versions.generation;
  }

  grownSince(version: symbol): readonly string[] | undefined {
    return this.#versions.grownSince(version);
  }

  changedSince(version: symbol): readonly string[] | undefined {
    return this.#versions.changedSince(version);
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
    return this.#deviceBytes + this.#layouts.sizeBytes + this.#tags.sizeBytes + this.#tenants.sizeBytes;
  }

  get nameWeight(): number {
    return this.#nameWeight + this.#layouts.nameWeight;
  }

  seriesByTenant(): Iterable<readonly [tenant: string, series: number]> {
    return this.#tenants.list(this.#layouts.nameWeight);
  }

  /** True if an INT64 series was INT32 before. */
  get hasWidenedInt64(): boolean {
    return this.#layouts.hasWidenedInt64;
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

  /** An unknown path gets 0, which no device has. */
  idsOf(devices: Uint32Array | readonly string[]): Uint32Array {
    if (devices instanceof Uint32Array) return devices;
    const ids = new Uint32Array(devices.length);
    for (let at = 0; at < ids.length; at++) ids[at] = this.#devices.get(devices[at] as string)?.id ?? 0;
    return ids;
  }

  find(device: string, measurement: string): Series | undefined {
    return this.#devices.get(device)?.find(measurement);
  }

  findByAlias(device: string, alias: string): Series | undefined {
    return this.#devices.get(device)?.findByAlias(alias);
  }

  factsOf(device: string): DeviceFacts | undefined {
    const found = this.#devices.get(device);
    return found && { isAligned: found.isAligned, template: found.template, pairs: found.pairs };
  }

  ofDevice(device: string): readonly Series[] {
    return this.#devices.get(device)?.series() ?? [];
  }

  devicePaths(): Iterable<string> {
    return this.#devices.keys();
  }

  /** Adds a new series, and its device if needed. `isAligned` applies only to a new device. */
  add(series: NewSeries, isAligned = false): Device {
    const path = series.device;
    const device = this.#devices.get(path) ?? this.#newDevice(this.#nextDeviceId++, path, isAligned);
    this.#append(device, this.#nextSeriesId++, series);
    return device;
  }

  /** Adds a new device with the same series as `model`, which must have no properties. */
  addLike(model: Device, path: string, isAligned = false): Device {
    const device = this.#newDevice(this.#nextDeviceId++, path, isAligned);
    device.copySeries(model, this.#nextSeriesId);
    this.#nextSeriesId += device.seriesCount;
    this.#count(device, 1);
    this.table.update(device);
    this.#versions.grew(path);
    return device;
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
    for (const one of series) this.#append(device, one.id, one);
  }

  /** Replaces all properties of a series. */
  change(device: Device, { measurement }: Series, properties: SeriesProperties): void {
    const position = device.positionOf(measurement);
    const old = device.propertiesAt(position);
    this.#count(device, -1);
    device.setProperties(position, this.#share(device, position, properties));
    this.#count(device, 1);
    this.#tags.removed(old?.tags);
    this.#versions.altered(device.path);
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
    const device = new Device(id, path, slotOf(path, this.#strategy), isAligned);
    this.#devices.set(path, device);
    this.#order.add(device);
    return device;
  }

  #append(device: Device, id: number, series: NewSeries): void {
    const position = device.seriesCount;
    this.#count(device, -1);
    device.append(this.#layouts, id, series.measurement, series);
    const properties = this.#share(device, position, series);
    if (properties !== undefined) device.setProperties(position, properties);
    this.#count(device, 1);
    this.table.update(device);
    this.#versions.grew(device.path);
  }

  /** Takes a device out of the totals before it changes, and adds it again afterward. */
  #count(device: Device, sign: 1 | -1): void {
    if (device.isGone) return;
    this.#seriesCount += sign * device.seriesCount;
    this.#aliasCount += sign * device.aliasCount;
    this.#deviceBytes += sign * device.sizeBytes;
    this.#nameWeight += sign * nameWeight(device.path);
    this.#tenants.count(device, sign);
  }

  /** Interns the properties of a series, and adds it to the tag index. Returns undefined if it has none. */
  #share(device: Device, position: number, given: SeriesProperties): SeriesProperties | undefined {
    const { alias } = given;
    const tags = this.#tags.add(given.tags, device);
    const attributes = this.#pairs.share(given.attributes);
    const settings = this.#pairs.share(given.settings);
    if (alias !== undefined) return { alias, tags, attributes, settings };
    if ((tags ?? attributes ?? settings) === undefined) return undefined;
    const before = position > 0 ? device.propertiesAt(position - 1) : undefined;
    const isSame = before?.tags === tags && before?.attributes === attributes && before?.settings === settings;
    return isSame && before?.alias === undefined ? before : { alias, tags, attributes, settings };
  }

  /** Leaves a device with these of its series, in the given formats. They keep their ids and properties. */
  replace(device: Device, all: readonly Series[]): void {
    const properties = all.map(({ measurement }, guess) => device.propertiesAt(device.positionOf(measurement, guess)));
    this.#count(device, -1);
    device.clear(this.#layouts);
    for (const [position, series] of all.entries()) {
      device.append(this.#layouts, series.id, series.measurement, series);
      if (properties[position] !== undefined) device.setProperties(position, properties[position]);
    }
    this.#count(device, 1);
    this.table.update(device);
    this.#versions.altered(device.path);
  }

  /** Removes series, and their device if it has no others. The device must have all of them. */
  remove(device: Device, ids: SeriesIds): void {
    // One entry may remove a whole fleet, so its series are not even looked at unless that is needed.
    const all = ids.size === device.seriesCount && !device.hasProperties ? [] : device.series();
    this.replace(
      device,
      all.filter(({ id }) => !ids.has(id)),
    );
    for (const { id, tags } of all) if (ids.has(id)) this.#tags.removed(tags);
    if (!device.isGone) return;
    this.#devices.delete(device.path);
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
      const own = this.find(parentOf(nodes), nodes.at(-1) ?? "");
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
      if (device.isGone || !(isBelow || pattern.matchesPrefixOf(nodesOf(device.path)))) continue;
      yield device.path;
      if (onePerNodeAt !== undefined) at = afterNode(devices, at, onePerNodeAt) - 1;
    }
  }
}
