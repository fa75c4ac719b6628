import { type Pacer, splitSeries } from "@ringtide/common";
import type { QueryResult, SourcedColumn } from "@ringtide/query";
import {
  filledNode,
  filledNodes,
  hasPlaceholder,
  type IntoDevice,
  nodesOfTarget,
  SAME,
  type SelectStatement,
} from "@ringtide/sql";
import { columnAt, type DataType, isPresent, valueAt } from "@ringtide/tsfile";
import { inBlockGroups } from "./blocks.ts";
import { isErrorOfTarget, type SkippedTargets } from "./skipped-targets.ts";
import { CHECKED_TARGETS } from "./target-checks.ts";
import { namedTwice, type RangeOf, requireCount, TARGET_BYTES, type Target } from "./targets.ts";

/** The memory of a source device without its path, and of a target: its type and its count of points. */
const DEVICE_BYTES = 160;
const SLOT_BYTES = 5;
const ALIAS_BYTES = 64;
/** Stands in place of the type of a target that is not written. */
const SKIPPED = 255;

interface FleetParts {
  readonly item: IntoDevice;
  /** The statement as it was written, with or without ALIGN BY DEVICE. */
  readonly select: SelectStatement;
  /** True if a missing series gives an empty column. */
  readonly keepsMissing: boolean;
  /** The columns of the query with ALIGN BY DEVICE. */
  readonly columns: readonly SourcedColumn[];
  readonly skipped: SkippedTargets;
  readonly pacer: Pacer;
  /** Throws if the targets may not take this much memory in total. */
  readonly requireMemory: (bytes: number) => void;
}

interface FleetColumn {
  readonly column: SourcedColumn;
  readonly place: number;
  /** The target's measurement, which may still contain `${n}`. */
  readonly name: string;
  readonly hasLevels: boolean;
  /** True once `name` has been part of a valid path. */
  isValid: boolean;
}

interface SourceDevice {
  readonly path: string;
  /** Devices with the same measurements share this array. */
  readonly columns: readonly FleetColumn[];
  /** The position of the first column's target in the arrays of all targets. */
  readonly firstSlot: number;
  range: Target["range"];
  /** The next source device that may have the same target device. */
  next: SourceDevice | undefined;
}

type FleetTarget = Target & { readonly slot: number };

/**
 * The targets of a statement that is read device by device. It keeps the source devices and five bytes per target.
 * `Target` objects exist only for the devices that are being checked, written or reported.
 */
export class FleetTargets {
  /** The number of series that the query reads. */
  sourceCount = 0;
  readonly #parts: FleetParts;
  readonly #columns: readonly FleetColumn[];
  readonly #devices = new Map<string, SourceDevice>();
  /** The stored measurements of the targets that INTO names by alias. */
  readonly #aliased = new Map<number, string>();
  #types = new Uint8Array(0);
  #written = new Uint32Array(0);
  #sizeBytes = 0;
  /** The device whose rows are being written. */
  #current: { readonly device: string; readonly groups: readonly (readonly Target[])[] } | undefined;

  constructor(parts: FleetParts) {
    const { item, select, columns } = parts;
    const { measurements } = item;
    if (select.alignByDevice && !measurements.some(hasPlaceholder)) requireCount(measurements.length, columns.length);
    this.#parts = parts;
    const written = columns.flatMap((column, at) => {
      // FILL could give an empty column values, and with them a type that its source never had.
      if (column.isMissing && parts.keepsMissing) return [];
      const given = measurements[at % measurements.length] as string;
      const name = given === SAME ? column.series : given;
      return { column, place: at, name, hasLevels: given !== SAME && hasPlaceholder(given), isValid: false };
    });
    // Without ALIGN BY DEVICE, the series of a wildcard are reported in path order.
    if (!select.alignByDevice && select.items.length === 1)
      written.sort((a, b) => (a.column.series < b.column.series ? -1 : 1));
    this.#columns = written;
  }

  /** Reads the result of `deviceListQuery`. Without ALIGN BY DEVICE, only the series that exist have targets. */
  async list(devices: QueryResult): Promise<void> {
    const { select, pacer } = this.#parts;
    const counts = new Map<string, number>();
    for (const [at, { series }] of devices.sources?.().columns.entries() ?? [])
      if (!counts.has(series)) counts.set(series, at + 1);
    const places = Array.from(counts.values());
    const shared = new Map<string, readonly FleetColumn[]>();
    const columnsWith = (present: readonly number[]): readonly FleetColumn[] => {
      const key = present.join();
      const known = shared.get(key);
      if (known !== undefined) return known;
      const has = new Set<number | undefined>(present);
      const columns = this.#columns.filter(({ column }) => has.has(counts.get(column.series)));
      this.#reserve(DEVICE_BYTES + key.length + 8 * columns.length);
      shared.set(key, columns);
      return columns;
    };
    let slots = 0;
    for await (const batch of devices.batches)
      for (let row = 0; row < batch.rows; row++) {
        const path = String(valueAt(columnAt(batch, 0), row));
        const present = places.filter((place) => isPresent(columnAt(batch, place), row));
        const columns = select.alignByDevice ? this.#columns : columnsWith(present);
        this.#reserve(DEVICE_BYTES + path.length + SLOT_BYTES * columns.length);
        this.#devices.set(path, { path, columns, firstSlot: slots, range: undefined, next: undefined });
        this.sourceCount += present.length;
        slots += columns.length;
        if (pacer.isDue) await pacer.pace();
      }
    this.#types = new Uint8Array(slots).fill(SKIPPED);
    this.#written = new Uint32Array(slots);
  }

  /** Passes all targets to `check` in batches, and keeps what it decides. A batch has all targets of its devices. */
  async check(check: (targets: readonly Target[]) => Promise<void>): Promise<void> {
    const { skipped, pacer, requireMemory } = this.#parts;
    let batch: FleetTarget[] = [];
    const checkBatch = async (): Promise<void> => {
      const names = batch.map(({ measurement }) => measurement);
      await check(batch);
      for (const [at, target] of batch.entries()) {
        if (!skipped.has(target)) this.#types[target.slot] = target.type;
        if (target.measurement === names[at]) continue;
        this.#reserve(ALIAS_BYTES + target.measurement.length);
        this.#aliased.set(target.slot, target.measurement);
      }
      batch = [];
    };
    for (const first of await this.#linkByTargetDevice()) {
      const named = new Map<string, FleetTarget>();
      for (let source: SourceDevice | undefined = first; source !== undefined; source = source.next) {
        for (const target of this.#validTargetsOf(source)) {
          const key = first.next === undefined ? target.measurement : target.path;
          // Nothing tells which source the earlier points came from, so neither is written.
          if (named.has(key)) skipped.add(named.get(key), namedTwice(target.path));
          else named.set(key, target);
        }
        requireMemory(this.#sizeBytes + named.size * TARGET_BYTES);
        if (pacer.isDue) await pacer.pace();
      }
      for (const target of named.values()) batch.push(target);
      if (batch.length >= CHECKED_TARGETS) await checkBatch();
    }
    await checkBatch();
  }

  /** Links the sources whose target devices have the same hash, and returns the first of each list. */
  async #linkByTargetDevice(): Promise<readonly SourceDevice[]> {
    const { pacer } = this.#parts;
    const firsts: SourceDevice[] = [];
    const lasts = new Map<number, SourceDevice>();
    for (const source of this.#devices.values()) {
      let hash = 0;
      try {
        hash = hashOf(this.#targetDeviceOf(nodesOfTarget(source.path)));
      } catch (error) {
        // `#validTargetsOf` reports it.
        if (!isErrorOfTarget(error)) throw error;
      }
      const last = lasts.get(hash);
      if (last === undefined) firsts.push(source);
      else last.next = source;
      lasts.set(hash, source);
      if (pacer.isDue) await pacer.pace();
    }
    return firsts;
  }

  #validTargetsOf(source: SourceDevice): readonly FleetTarget[] {
    const nodes = nodesOfTarget(source.path);
    const targets: FleetTarget[] = [];
    let device: string | undefined;
    for (const [at, column] of source.columns.entries())
      try {
        device ??= this.#targetDeviceOf(nodes);
        const target = this.#targetOf(source, at, nodes, device);
        // Parsing a path is slow, so each device and each name is validated once.
        if (targets.length === 0 || !column.isValid) splitSeries(target.path);
        column.isValid = !column.hasLevels;
        targets.push(target);
      } catch (error) {
        if (!isErrorOfTarget(error)) throw error;
        this.#parts.skipped.add(undefined, error);
      }
    return targets;
  }

  /** Restricts the rows of each device. All its targets have the same range. */
  async limit(rangeOf: RangeOf): Promise<void> {
    const { pacer } = this.#parts;
    let last: Target["range"];
    for (const source of this.#devices.values()) {
      const [first] = source.columns;
      const range = first && rangeOf({ sourceDevice: source.path, column: first.column });
      if (range?.start !== last?.start || range?.end !== last?.end) last = range;
      source.range = last;
      if (pacer.isDue) await pacer.pace();
    }
  }

  /** A device that is not listed was created or deleted while the statement ran, and has no targets. */
  of(device: string): readonly (readonly Target[])[] {
    if (this.#current?.device !== device) {
      const source = this.#devices.get(device);
      this.#current = { device, groups: source === undefined ? [] : inBlockGroups(this.#checkedTargetsOf(source)) };
    }
    return this.#current.groups;
  }

  /** Yields the targets that passed their checks. Without ALIGN BY DEVICE, those of one select item are adjacent. */
  *[Symbol.iterator](): Generator<Target> {
    const { alignByDevice, items } = this.#parts.select;
    for (const only of alignByDevice || items.length === 1 ? [undefined] : this.#columns)
      for (const source of this.#devices.values()) yield* this.#checkedTargetsOf(source, only);
  }

  #checkedTargetsOf(source: SourceDevice, only?: FleetColumn): readonly Target[] {
    const nodes = nodesOfTarget(source.path);
    const targets: Target[] = [];
    let device: string | undefined;
    for (let at = 0; at < source.columns.length; at++) {
      const type = this.#types[source.firstSlot + at];
      if (type === SKIPPED || (only !== undefined && only !== source.columns[at])) continue;
      device ??= this.#targetDeviceOf(nodes);
      const target = this.#targetOf(source, at, nodes, device);
      target.type = type as DataType;
      target.measurement = this.#aliased.get(target.slot) ?? target.measurement;
      targets.push(target);
    }
    return targets;
  }

  #targetDeviceOf(nodes: readonly string[]): string {
    return filledNodes(this.#parts.item.device, nodes).join(".");
  }

  #targetOf(source: SourceDevice, at: number, nodes: readonly string[], device: string): FleetTarget {
    const { item, select } = this.#parts;
    const { column, place, name, hasLevels } = source.columns[at] as FleetColumn;
    const measurement = hasLevels ? filledNode(name, [...nodes, column.series]) : name;
    const slot = source.firstSlot + at;
    return {
      sourceDevice: source.path,
      column: select.alignByDevice ? column : withFullName(column, source.path),
      place,
      path: `${device}.${measurement}`,
      device,
      measurement,
      isAligned: item.isAligned,
      type: column.type,
      written: this.#written[slot] as number,
      range: source.range,
      counts: this.#written,
      slot,
    };
  }

  #reserve(bytes: number): void {
    this.#sizeBytes += bytes;
    this.#parts.requireMemory(this.#sizeBytes);
  }
}

/** Names a column as a query without ALIGN BY DEVICE does: `avg(s)` becomes `avg(root.a.d.s)`. */
function withFullName(column: SourcedColumn, device: string): SourcedColumn {
  const { name, series } = column;
  const at = name === series ? 0 : name.indexOf("(") + 1;
  return { ...column, name: `${name.slice(0, at)}${device}.${name.slice(at)}` };
}

/** FNV-1a. */
function hashOf(text: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return hash;
}
