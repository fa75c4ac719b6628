import { asRingtideError, nearestTtl } from "@ringtide/common";
import { NOWHERE } from "@ringtide/sql";
import { firstFound, pathsFound, type SearchOptions } from "../templates/search.ts";
import type { TtlChange, TtlScope } from "./scope.ts";

/** Why a TTL that has been set applies to no device. */
export interface NoEffect {
  readonly note: string;
  /** True when the path is a series, which no TTL ever applies to. */
  readonly isSeries?: true;
}

/** The limits on the search: the TTL is already set, and the response must not be delayed. */
const MAX_DEVICES = 1000;
const SEARCH_TIMEOUT_MS = 2000;

/** Returns undefined if the TTL applies, or may apply, to some device. Never rejects. */
export async function findNoEffect(
  change: TtlChange,
  scope: TtlScope,
  options: SearchOptions,
): Promise<NoEffect | undefined> {
  const { metaState } = options.cluster;
  const { ttls } = metaState;
  const changed = new Set(scope.paths);
  const applies = (device: string) => changed.has(nearestTtl(ttls, device)?.path ?? "");
  if (scope.groupsBelow.length > 0 && !scope.groupsBelow.some((group) => applies(group) || applies(`${group}.*`)))
    return { note: `this TTL has no effect now: every database below ${change.path} has a TTL of its own` };
  // An existing storage group cannot be a typo, and often gets its TTL while still empty.
  const namesGroups =
    scope.groupsBelow.length > 0 || change.path === "root" || metaState.storageGroupOf(change.path) === change.path;
  if (!change.mayRead || (namesGroups && scope.nearer.length === 0)) return undefined;
  try {
    return await searchDevices(change, applies, { ...options, queryTimeoutMs: SEARCH_TIMEOUT_MS });
  } catch (error) {
    return {
      note: `the TTL is set, but whether it applies to any device is unknown: ${asRingtideError(error).message}`,
    };
  }
}

async function searchDevices(
  { path, reach }: TtlChange,
  applies: (device: string) => boolean,
  options: SearchOptions,
): Promise<NoEffect | undefined> {
  const below = { path: { text: path, place: NOWHERE }, offset: 0 };
  const devices: string[] = [];
  for await (const found of pathsFound(options, { kind: "showDevices", ...below, limit: MAX_DEVICES })) {
    if (found.some(applies)) return undefined;
    devices.push(...found);
  }
  const now = "this TTL has no effect now";
  if (devices.length === 0) {
    if ((await firstFound(options, { kind: "showTimeseries", ...below, limit: 1 })) === undefined)
      return {
        note: `${now}: there is no device at or below ${path}. It will apply to devices that are created there`,
      };
    const advice = "Set it for the device, or keep the series under a device of its own";
    const note = `this TTL has no effect: ${path} is a series, and a TTL applies to whole devices. ${advice}`;
    return { note, isSeries: true };
  }
  if (reach === "device")
    return { note: `${now}: ${path} is not a device. For the devices below it, write ${path}.**` };
  if (reach === "below" && devices.every((device) => device === path))
    return {
      note: `${now}: ${path}.** means the devices below ${path}, and there are none. For that device, omit .**`,
    };
  if (devices.length === MAX_DEVICES) return undefined;
  return { note: `${now}: every device below ${path} has a TTL on a more specific path, which takes precedence` };
}
