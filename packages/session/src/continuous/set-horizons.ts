/*
 * A horizon concerns the tag sets that its device may have been part of. Of a removed device, only the tags in its path are
 * known, so it counts for all sets that do not contradict those. If a stored tag has hidden one, it counts for all sets.
 */

import type { Horizon } from "@ringtide/engine";
import { tagsOf } from "@ringtide/query";
import { type Horizons, laterOf } from "./horizons.ts";
import type { Unit } from "./units.ts";

/** Finds the units that a horizon concerns. */
export class SetMembers {
  readonly #keys: readonly string[];
  readonly #units: readonly Unit[];
  /** A stored tag hides one in the path, so a device also belongs to the units that list it. */
  readonly #byDevice = new Map<string, Unit[]>();
  /** For each selection of the keys, the units by their values of those keys. */
  readonly #byValues = new Map<string, ReadonlyMap<string, readonly Unit[]>>();

  constructor(keys: readonly string[], units: readonly Unit[]) {
    this.#keys = keys;
    this.#units = units;
    for (const unit of units)
      for (const device of unit.devices) this.#byDevice.set(device, [...(this.#byDevice.get(device) ?? []), unit]);
  }

  has(horizon: Horizon): boolean {
    return this.#byDevice.has(horizon.path) || this.#withTagsOf(horizon).length > 0;
  }

  /** Returns the latest horizon of each unit. */
  horizonsOf({ listed, highest }: Horizons): ReadonlyMap<Unit, bigint | undefined> {
    if (listed === undefined) return new Map(this.#units.map((unit) => [unit, highest]));
    // Thousands of devices may match the same thousands of units.
    const ofLists = new Map<readonly Unit[], bigint | undefined>();
    for (const horizon of listed)
      for (const units of [this.#withTagsOf(horizon), this.#byDevice.get(horizon.path) ?? NO_UNITS])
        ofLists.set(units, laterOf(ofLists.get(units), horizon.time));
    const result = new Map<Unit, bigint | undefined>();
    for (const [units, horizon] of ofLists)
      for (const unit of units) result.set(unit, laterOf(result.get(unit), horizon));
    return result;
  }

  #withTagsOf({ path, hidesPathTags }: Horizon): readonly Unit[] {
    if (hidesPathTags) return this.#units;
    const tags = tagsOf({ device: path });
    const known = this.#keys.map((key) => tags.has(key));
    const textOf = (values: readonly (string | undefined)[]) => JSON.stringify(values.filter((_, at) => known[at]));
    const byValues = this.#byValues.get(known.join()) ?? Map.groupBy(this.#units, ({ values }) => textOf(values));
    this.#byValues.set(known.join(), byValues);
    return byValues.get(textOf(this.#keys.map((key) => tags.get(key)))) ?? NO_UNITS;
  }
}

const NO_UNITS: readonly Unit[] = [];
