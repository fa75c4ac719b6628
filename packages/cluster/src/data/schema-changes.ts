import { isPrefixPath, type PathPattern, splitPath } from "@ringtide/common";
import type { CheckedWrite, DeviceSpan, WrittenRow } from "@ringtide/engine";

/** The effects of a pending write that later writes must take into account. */
export interface Effects extends Pick<CheckedWrite, "creates" | "deletes"> {
  /** May be computed while it is read, so read it only if necessary. */
  readonly spans: Iterable<DeviceSpan>;
}

/** A proposal's log index: Infinity until it is appended, and that of the previous proposal if it is rejected. */
export interface LogPlace {
  index: number;
}

/** Tracks schema changes that are proposed but not yet applied. */
export class SchemaChanges {
  /** The last creation per path, in log order. The path is a series, or a device of which any series may be created. */
  readonly #creations = new Map<string, LogPlace>();
  /** In log order. */
  #deletions: { readonly patterns: readonly PathPattern[]; readonly place: LogPlace }[] = [];

  add({ creates, spans, deletes }: Effects, place: LogPlace, applied: number): void {
    for (const [path, { index }] of this.#creations) {
      if (index > applied) break;
      this.#creations.delete(path);
    }
    if (this.#deletions.length > 0) this.#deletions = this.#deletions.filter((one) => one.place.index > applied);
    if (deletes.length > 0) this.#deletions.push({ patterns: deletes, place });
    for (const path of creates) this.#addCreation(path, place);
    // A pending deletion may remove a series that exists now, and this write would then recreate it.
    if (this.#deletions.length > 0) for (const { device } of spans) this.#addCreation(device, place);
  }

  #addCreation(path: string, place: LogPlace): void {
    this.#creations.delete(path);
    this.#creations.set(path, place);
  }

  hasDeletion(applied: number): boolean {
    return this.#deletions.some(({ place }) => place.index > applied);
  }

  /** Returns the last pending deletion that may affect any series of these devices. */
  deletionNear(devices: readonly string[], applied: number): LogPlace | undefined {
    const isNear = ({ prefixPath }: PathPattern) =>
      devices.some((device) => isPrefixPath(prefixPath, device) || isPrefixPath(device, prefixPath));
    return this.#deletions.findLast(({ patterns, place }) => place.index > applied && patterns.some(isNear))?.place;
  }

  /** Returns the last pending deletion that affects a series of these rows, if there is one. */
  deletion(rows: readonly Pick<WrittenRow, "device" | "measurements">[], applied: number): LogPlace | undefined {
    if (!this.hasDeletion(applied)) return undefined;
    const series = new Set(
      rows.flatMap(({ device, measurements }) => measurements.map((measurement) => `${device}.${measurement}`)),
    );
    const paths = Array.from(series, splitPath);
    const isHit = (pattern: PathPattern) => paths.some((path) => pattern.matchesPrefixOf(path));
    return this.#deletions.findLast(({ patterns, place }) => place.index > applied && patterns.some(isHit))?.place;
  }

  /** Returns the pending entry that may create this missing series, if there is one. */
  creation(device: string, measurement: string, applied: number): LogPlace | undefined {
    if (this.#creations.size === 0) return undefined;
    for (const path of [device, `${device}.${measurement}`]) {
      const place = this.#creations.get(path);
      if (place !== undefined && place.index > applied) return place;
    }
    return undefined;
  }

  clear(): void {
    this.#creations.clear();
    this.#deletions = [];
  }
}
