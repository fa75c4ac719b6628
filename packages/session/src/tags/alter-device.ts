import { RingtideError, splitSeries } from "@ringtide/common";
import {
  alteredByDevice,
  areSame,
  deviceKey,
  type DeviceAlteration as LoggedAlteration,
  toDevicePairs,
} from "@ringtide/engine";
import { plainNote } from "@ringtide/query";
import type { AlterDeviceStatement, DeviceAlteration } from "@ringtide/sql";
import { needsToAlter } from "../access/needs.ts";
import type { StatementResult } from "../requests.ts";
import type { ListedSeries, SeriesChange, TagChanges, TagRequest } from "./tag-changes.ts";

const INHERITED = "later series of these devices inherit the tags and attributes, but new devices do not";

/** Executes ALTER DEVICE. `affected` includes series that needed no change, so that a retry returns the same count. */
export function alterDevice(
  statement: AlterDeviceStatement,
  tags: TagChanges,
  context: TagRequest,
): Promise<StatementResult> {
  const { path, alteration: wanted } = statement;
  const { dialect } = context.session;
  return tags.run(context, needsToAlter(statement), async (editor) => {
    const ofDevice = deviceAlterationOf(wanted);
    const isDeviceOnly = wanted.kind === "upsert" && wanted.isDeviceOnly === true;
    const unseenKeys = new Set(wanted.kind === "drop" ? wanted.keys : []);
    let affected = 0;
    for await (const listed of editor.list(dialect.rules.fixesDepth || isDeviceOnly ? `${path}.*!` : `${path}.**`)) {
      if (wanted.kind === "drop")
        for (const series of listed) for (const key of droppedKeys(series, wanted)) unseenKeys.delete(key);
      await editor.apply(changesByDevice(listed, ofDevice));
      affected += listed.length;
    }
    if (affected === 0) {
      const message = `no device matches ${path}. A device exists once it has a series; to change one series, use ALTER TIMESERIES`;
      throw new RingtideError("PATH_NOT_FOUND", message, { details: { path } });
    }
    const notes = isDeviceOnly ? [] : [`changed ${editor.changed} of ${affected} series`];
    if (wanted.kind === "upsert") notes.push(INHERITED);
    else if (unseenKeys.size > 0)
      notes.push(`none of the series has these stored ${wanted.of}: ${[...unseenKeys].join(", ")}`);
    return { kind: "done", affected, redirect: undefined, notes: notes.map(plainNote) };
  });
}

function deviceAlterationOf(wanted: DeviceAlteration): LoggedAlteration {
  if (wanted.kind === "drop") {
    const dropped = wanted.keys.map((key) => deviceKey(wanted.of, key));
    return { kind: "device", mode: "replace", pairs: new Map(), dropped };
  }
  const pairs = toDevicePairs({ tags: new Map(wanted.tags), attributes: new Map(wanted.attributes) });
  return { kind: "device", mode: wanted.isDeviceOnly ? "deviceOnly" : "replace", pairs, dropped: [] };
}

/** Returns one change for each device that needs it. */
function changesByDevice(listed: readonly ListedSeries[], alteration: LoggedAlteration): readonly SeriesChange[] {
  const changes = new Map<string, SeriesChange>();
  for (const series of listed) {
    const { device } = splitSeries(series.path);
    if (!changes.has(device) && !areSame(series, alteredByDevice(series, alteration)))
      changes.set(device, { path: series.path, alteration });
  }
  return Array.from(changes.values());
}

/** Returns the keys that the statement removes from a series. */
function droppedKeys(series: ListedSeries, wanted: Extract<DeviceAlteration, { kind: "drop" }>): readonly string[] {
  const keys = wanted.keys.filter((key) => series[wanted.of].has(key));
  const shared = wanted.of === "attributes" ? keys.find((key) => series.tags.has(key)) : undefined;
  if (shared !== undefined)
    throw new RingtideError(
      "PROPERTY_INVALID",
      `${series.path} has both a tag and an attribute '${shared}': drop or rename the tag first`,
    );
  return keys;
}
