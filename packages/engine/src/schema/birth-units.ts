import type { SeriesProperties } from "../api.ts";

/*
 * The unit that a Sparkplug birth gives a series. A second attribute repeats it, so the two differ once an operator has
 * changed or dropped the unit. `apply` depends on these rules and keys, so they must never change.
 */

const UNIT = "unit";
const BIRTH_UNIT = "sparkplug_unit";

/** Returns the properties with the unit of a birth. An operator's unit stays, whether it is a tag or an attribute. */
export function withBirthUnit(
  { alias, tags, attributes: old, settings }: SeriesProperties,
  unit: string,
): SeriesProperties {
  const attributes = new Map(old);
  if (tags?.has(UNIT) !== true && attributes.get(UNIT) === attributes.get(BIRTH_UNIT))
    attributes.set(UNIT, unit).set(BIRTH_UNIT, unit);
  return { alias, tags, attributes, settings };
}

/** True if a series has no properties, or only those of `withBirthUnit`. */
export function hasOnlyBirthUnit({ alias, tags, attributes, settings }: SeriesProperties): boolean {
  if (alias !== undefined || (tags?.size ?? 0) + (settings?.size ?? 0) > 0) return false;
  if (attributes === undefined || attributes.size === 0) return true;
  return attributes.size === 2 && attributes.has(UNIT) && attributes.get(UNIT) === attributes.get(BIRTH_UNIT);
}
