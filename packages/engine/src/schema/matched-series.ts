import { isWildcard, nodesOf, type PathPattern, parentOf } from "@ringtide/common";
import { seriesIdsOf, unionOf } from "../sources/series-ids.ts";
import type { SeriesIds } from "../sources/source.ts";
import type { Device } from "./device.ts";
import type { Schema } from "./schema.ts";

/** Some series of one device. */
export interface Match {
  readonly device: Device;
  readonly ids: SeriesIds;
}

/**
 * Finds the series that match a pattern or lie below a match, by device. This runs within one log entry, so it does as
 * little as possible per device. Devices and ids are ordered by the first pattern that matches them. Do not change that
 * order: it is stored and digested.
 */
export function matchByDevice(schema: Schema, patterns: readonly PathPattern[]): readonly Match[] {
  const [first = [], ...others] = runsOf(patterns).map((run) => matchRun(schema, run));
  if (others.length === 0) return first;
  const matched = new Map<Device, Match>();
  for (const some of [first, ...others])
    for (const match of some) {
      const { device, ids } = match;
      const known = matched.get(device);
      matched.set(device, known === undefined ? match : { device, ids: unionOf(known.ids, ids) });
    }
  return Array.from(matched.values());
}

/** Consecutive patterns that may match the devices below `prefix`. An exact pattern is a run by itself. */
interface Run {
  readonly prefix: string;
  readonly patterns: [PathPattern, ...PathPattern[]];
}

function runsOf(patterns: readonly PathPattern[]): readonly Run[] {
  const runs: Run[] = [];
  for (const pattern of patterns) {
    const prefix = pattern.exactPrefix.join(".");
    const last = runs.at(-1);
    if (last?.prefix === prefix && !pattern.isExact && !last.patterns[0].isExact) last.patterns.push(pattern);
    else runs.push({ prefix, patterns: [pattern] });
  }
  return runs;
}

function matchRun(schema: Schema, { prefix, patterns }: Run): readonly Match[] {
  const [pattern] = patterns;
  const own = pattern.isExact ? matchOwn(schema, pattern) : [];
  if (pattern.isExact && pattern.hasFixedDepth) return own;
  const devices = schema.devicesBelow(prefix);
  if (pattern.takesAllBelow) return own.concat(devices.map((device) => ({ device, ids: device.seriesIds })));
  return matchEach(devices, patterns);
}

/** The series whose path is the pattern. */
function matchOwn(schema: Schema, { nodes }: PathPattern): Match[] {
  const device = schema.device(parentOf(nodes));
  const series = device?.find(nodes.at(-1) ?? "");
  return device === undefined || series === undefined ? [] : [{ device, ids: seriesIdsOf([series.id]) }];
}

function matchEach(devices: readonly Device[], patterns: readonly PathPattern[]): readonly Match[] {
  const finders = patterns.map(finderOf);
  const byPattern = patterns.map((): Match[] => []);
  // Different names cannot match the same series.
  const names = new Set(patterns.map(({ nodes }) => nodes.at(-1) ?? ""));
  const areDistinct = names.size === patterns.length && (names.size === 1 || !names.values().some(isWildcard));
  for (const device of devices) {
    const path = nodesOf(device.path);
    const ids: number[] = [];
    let first = -1;
    let hasAll = false;
    for (let i = 0; i < finders.length && !hasAll; i++) {
      hasAll = (finders[i] as Finder)(device, path, ids);
      if (first < 0 && (hasAll || ids.length > 0)) first = i;
    }
    if (first < 0) continue;
    const some = seriesIdsOf(areDistinct ? ids.slice() : Array.from(new Set(ids)));
    const all = hasAll && (ids.length === 0 ? device.seriesIds : unionOf(some, device.seriesIds));
    byPattern[first]?.push({ device, ids: all || some });
  }
  return byPattern.reduce((all, some) => all.concat(some));
}

/** Returns true if all series of the device match. Otherwise adds those that do to `ids`. `path` is the device's. */
type Finder = (device: Device, path: string[], ids: number[]) => boolean;

/**
 * Unless the device lies below a match, only the pattern's last node can match a measurement. The rest of the pattern
 * then matches either for all series of the device or for none.
 */
function finderOf(pattern: PathPattern): Finder {
  const last = pattern.nodes.length - 1;
  const name = pattern.nodes[last] ?? "";
  const isNamed = !isWildcard(name);
  const takesAny = name === "*" || name === "**";
  const matches = (path: string[], measurement: string): boolean => {
    path.push(measurement);
    const isMatch = pattern.matchesPrefixOf(path);
    path.pop();
    return isMatch;
  };
  return (device, path, ids) => {
    if (takesAny) return matches(path, name);
    if (!pattern.hasFixedDepth && (!isNamed || path.includes(name)) && pattern.matchesPrefixOf(path)) return true;
    if (isNamed) {
      const series = device.find(name);
      if (series !== undefined && matches(path, name)) ids.push(series.id);
      return false;
    }
    let isMatch: boolean | undefined;
    for (let position = 0; position < device.seriesCount; position++) {
      const measurement = device.nameAt(position);
      if (!pattern.matchesNode(last, measurement)) continue;
      isMatch ??= matches(path, measurement);
      if (isMatch) ids.push(device.idAt(position));
    }
    return false;
  };
}
