/* Finds the series that a deletion applies to. */

import { assert, PathPattern } from "@ringtide/common";
import type { Command, DeactivateTemplateCommand, ImportItem } from "../api.ts";
import { type Match, matchByDevice } from "../schema/matched-series.ts";
import type { Schema } from "../schema/schema.ts";
import { seriesIdsOf } from "../sources/series-ids.ts";
import { isInRuns } from "./id-runs.ts";

/** Matching series ids, grouped by device: processing a million series one by one would take too long. */
export type Matched = readonly Match[];

/** Matches the series of exactly these devices. Devices below them may have a different TTL. */
export function matchDevices(schema: Schema, devices: readonly string[]): Matched {
  const named = new Set(devices);
  return matchAll(schema, devices).filter(({ device }) => named.has(device.path));
}

export function matchChosen(
  schema: Schema,
  command: Extract<Command, { kind: "deleteSeries" | "deleteData" }>,
): Matched {
  const { patterns, filter, chosen } = command;
  assert(filter === undefined, "the leader has evaluated the filter of a deletion");
  const matched = matchAll(schema, patterns);
  if (chosen === undefined) return matched;
  return matched.flatMap((match): Matched => {
    const ids = Array.from(match.ids).filter((id) => isInRuns(chosen, id));
    if (ids.length === 0) return [];
    return [ids.length === match.ids.size ? match : { device: match.device, ids: seriesIdsOf(ids) }];
  });
}

function matchAll(schema: Schema, patterns: readonly string[]): Matched {
  return matchByDevice(
    schema,
    patterns.map((text) => PathPattern.fromLog(text)),
  );
}

/** Returns those series of an item that exist. */
export function matchItem(schema: Schema, { device: path, measurements }: ImportItem): Matched {
  const device = schema.device(path);
  const ids = measurements.flatMap((measurement) => device?.find(measurement)?.id ?? []);
  return device === undefined || ids.length === 0 ? [] : [{ device, ids: new Set(ids) }];
}

export function matchTemplate(schema: Schema, { patterns, template }: DeactivateTemplateCommand): Matched {
  const paths = new Set(patterns.flatMap((text) => Array.from(schema.matchDevices(PathPattern.fromLog(text)))));
  return Array.from(paths).flatMap((path): Matched => {
    const device = schema.device(path);
    if (device?.template === undefined || (template !== undefined && device.template !== template)) return [];
    const series = schema.ofDevice(path).filter((one) => one.template !== undefined);
    return [{ device, ids: seriesIdsOf(series.map(({ id }) => id)) }];
  });
}

export function matchStorageGroup(schema: Schema, storageGroup: string): Matched {
  return matchAll(schema, [storageGroup]);
}
