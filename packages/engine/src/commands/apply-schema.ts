import { assert, RingtideError, splitSeries } from "@ringtide/common";
import type {
  AlterSeriesCommand,
  DeviceAlteration,
  EnsureSeriesCommand,
  Pairs,
  SeriesDefinition,
  SeriesProperties,
} from "../api.ts";
import type { ReplicaState } from "../memory/state.ts";
import { withBirthUnit } from "../schema/birth-units.ts";
import { aliasExists, Creations, type NamingRules } from "../schema/creations.ts";
import { fitsLimit, withInherited } from "../schema/device-pairs.ts";
import { altered, alteredByDevice, checkSize } from "./properties.ts";

export function createSeries(
  state: ReplicaState,
  definitions: readonly SeriesDefinition[],
  rules: NamingRules,
): number {
  const creations = new Creations(state.schema, rules);
  for (const definition of definitions) {
    const { device, measurement } = splitSeries(definition.path);
    creations.plan(device, measurement, definition);
    const pairs = state.schema.device(device)?.pairs;
    if (pairs !== undefined) checkSize(definition.path, withInherited(definition, pairs));
  }
  return state.create(creations);
}

/** Returns the number of series that were created. */
export function ensureSeries(
  state: ReplicaState,
  { series, existing }: Omit<EnsureSeriesCommand, "kind">,
  pathsNest: boolean,
): number {
  const replaces = existing === "replace";
  const creations = new Creations(state.schema, { pathsNest, takesAliases: replaces });
  for (const definition of series) {
    const { device, measurement } = splitSeries(definition.path);
    if (creations.typeOf(device, measurement) !== undefined) continue;
    if (replaces) {
      // Sync must not stall because the device already uses a different template.
      const isFree = (creations.templateOf(device) ?? definition.template) === definition.template;
      const template = isFree ? definition.template : undefined;
      creations.plan(device, measurement, { ...definition, alias: undefined, template });
    } else if (state.schema.findByAlias(device, measurement) === undefined)
      creations.plan(device, measurement, definition);
  }
  const created = state.create(creations);
  if (replaces) for (const definition of series) replaceProperties(state, definition);
  return created;
}

function replaceProperties(state: ReplicaState, definition: SeriesDefinition): void {
  const { device: path, measurement } = splitSeries(definition.path);
  const device = state.schema.device(path);
  const series = device?.find(measurement);
  assert(device !== undefined && series !== undefined, `series ${definition.path} was ensured`);
  // A measurement name takes precedence over an alias.
  const alias =
    definition.alias !== undefined && device.positionOf(definition.alias) >= 0 ? undefined : definition.alias;
  const other = alias === undefined ? undefined : device.findByAlias(alias);
  if (other !== undefined && other.id !== series.id) state.changeSeries(device, other, { ...other, alias: undefined });
  const properties = { ...definition, alias };
  if (!areSame(series, properties)) state.changeSeries(device, series, properties);
  state.markDevice(device, definition.isAligned === true);
}

export function areSame(a: SeriesProperties, b: SeriesProperties): boolean {
  const isSame = (kind: "tags" | "attributes" | "settings") =>
    (a[kind]?.size ?? 0) === (b[kind]?.size ?? 0) &&
    [...(a[kind] ?? [])].every(([key, value]) => b[kind]?.get(key) === value);
  return a.alias === b.alias && isSame("tags") && isSame("attributes") && isSame("settings");
}

/** Throws PATH_NOT_FOUND, ALIAS_EXISTS or PROPERTY_INVALID before any change. `isTracked`: see `changeSeries`. */
export function alterSeries(state: ReplicaState, { path, alteration }: AlterSeriesCommand, isTracked: boolean): number {
  const names = splitSeries(path);
  if (alteration.kind === "device") return alterDevice(state, names.device, alteration, isTracked);
  if (alteration.kind === "birthUnits") return setBirthUnits(state, names.device, alteration.pairs, isTracked);
  const device = state.schema.device(names.device);
  const series = device?.find(names.measurement);
  if (device === undefined || series === undefined)
    throw new RingtideError("PATH_NOT_FOUND", `series ${path} does not exist`, { details: { path } });
  const properties = altered(path, series, alteration);
  const { alias } = properties;
  if (
    alias !== undefined &&
    alias !== series.alias &&
    (device.positionOf(alias) >= 0 || device.findByAlias(alias) !== undefined)
  )
    throw aliasExists(path, alias);
  state.changeSeries(device, series, properties, isTracked);
  return 1;
}

/** One entry changes the device and all its series, so that a series created at the same time misses nothing. */
function alterDevice(state: ReplicaState, path: string, alteration: DeviceAlteration, isTracked: boolean): number {
  const device = state.schema.device(path);
  if (device === undefined)
    throw new RingtideError("PATH_NOT_FOUND", `device ${path} does not exist`, { details: { path } });
  const changes = device
    .series()
    .map((series) => ({ series, properties: alteredByDevice(series, alteration) }))
    .filter(({ series, properties }) => !areSame(series, properties));
  for (const { series, properties } of changes) checkSize(`${path}.${series.measurement}`, properties);
  for (const { series, properties } of changes) state.changeSeries(device, series, properties, isTracked);
  return changes.length;
}

/** A series whose properties have no room for its unit keeps them as they are. */
function setBirthUnits(state: ReplicaState, path: string, units: Pairs, isTracked: boolean): number {
  const device = state.schema.device(path);
  let changed = 0;
  for (const [measurement, unit] of units) {
    const series = device?.find(measurement) ?? device?.findByAlias(measurement);
    if (device === undefined || series === undefined) continue;
    const properties = withBirthUnit(series, unit);
    if (areSame(series, properties) || !fitsLimit(properties)) continue;
    state.changeSeries(device, series, properties, isTracked);
    changed++;
  }
  return changed;
}
