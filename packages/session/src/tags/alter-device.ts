import { RingtideError, splitSeries, upgradeRequired } from "@ringtide/common";
import {
  type Alteration,
  alteredByDevice,
  areSame,
  deviceKey,
  type DeviceAlteration as LoggedAlteration,
  type Pairs,
  toDevicePairs,
} from "@ringtide/engine";
import type { AlterDeviceStatement, DeviceAlteration, PairList } from "@ringtide/sql";
import { needsToAlter } from "../access/needs.ts";
import type { StatementResult } from "../requests.ts";
import type { ListedSeries, SeriesChange, TagChanges, TagRequest } from "./tag-changes.ts";

const INHERITED = "later series of these devices inherit the tags and attributes, but new devices do not";
const NOT_INHERITED =
  "series that are created later do not inherit tags or attributes: run the statement again once all nodes are upgraded";

/** Executes ALTER DEVICE. `affected` includes series that needed no change, so that a retry returns the same count. */
export function alterDevice(
  statement: AlterDeviceStatement,
  tags: TagChanges,
  context: TagRequest,
): Promise<StatementResult> {
  const { path, alteration: wanted } = statement;
  const { dialect } = context.session;
  return tags.run(context, needsToAlter(statement), async (editor) => {
    const ofDevice = (await editor.supportsDevices()) ? deviceAlterationOf(wanted) : undefined;
    const isDeviceOnly = wanted.kind === "upsert" && wanted.isDeviceOnly === true;
    if (isDeviceOnly && ofDevice === undefined)
      throw upgradeRequired("deviceTags", "devices can have tags and attributes");
    const unseenKeys = new Set(wanted.kind === "drop" ? wanted.keys : []);
    let affected = 0;
    for await (const listed of editor.list(dialect.answers.fixesDepth || isDeviceOnly ? `${path}.*!` : `${path}.**`)) {
      const changes: SeriesChange[] = [];
      for (const series of listed) {
        const alteration = alterationFor(series, wanted);
        if (alteration === undefined) continue;
        changes.push({ path: series.path, alteration });
        if (alteration.kind === "drop") for (const key of alteration.keys) unseenKeys.delete(key);
      }
      await editor.apply(ofDevice === undefined ? changes : changesByDevice(listed, ofDevice));
      affected += listed.length;
    }
    if (affected === 0) {
      const message = `no device matches ${path}. A device exists once it has a series; to change one series, use ALTER TIMESERIES`;
      throw new RingtideError("PATH_NOT_FOUND", message, { details: { path } });
    }
    const notes = isDeviceOnly ? [] : [`changed ${editor.changed} of ${affected} series`];
    if (wanted.kind === "upsert") notes.push(ofDevice === undefined ? NOT_INHERITED : INHERITED);
    else if (unseenKeys.size > 0)
      notes.push(`none of the series has these stored ${wanted.of}: ${[...unseenKeys].join(", ")}`);
    return { kind: "done", affected, redirect: undefined, notes };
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

/** Returns undefined if the series needs no change. A repeated statement therefore continues where it stopped. */
function alterationFor(series: ListedSeries, wanted: DeviceAlteration): Alteration | undefined {
  if (wanted.kind === "upsert") {
    if (hasAll(series.tags, wanted.tags) && hasAll(series.attributes, wanted.attributes)) return undefined;
    return { kind: "upsert", tags: new Map(wanted.tags), attributes: new Map(wanted.attributes) };
  }
  // The log command drops the tag with a key, or else the attribute.
  const keys = wanted.keys.filter((key) => series[wanted.of].has(key));
  const shared = wanted.of === "attributes" ? keys.find((key) => series.tags.has(key)) : undefined;
  if (shared !== undefined)
    throw new RingtideError(
      "PROPERTY_INVALID",
      `${series.path} has both a tag and an attribute '${shared}': drop or rename the tag first`,
    );
  return keys.length === 0 ? undefined : { kind: "drop", keys };
}

function hasAll(stored: Pairs, wanted: PairList = []): boolean {
  return wanted.every(([key, value]) => stored.get(key) === value);
}
