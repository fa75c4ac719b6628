import {
  isPrefixPath,
  isSitePath,
  MAX_PATH_LENGTH,
  type PolicyMap,
  policyOfPath,
  policyPathsOf,
} from "@ringtide/common";
import { type ImportItem, withOnlyColumns } from "@ringtide/engine";
import type { CopyRefusal, CopySource } from "@ringtide/proto";
import type { SenderSettings } from "./settings.ts";

type PathSettings = Pick<SenderSettings, "targetPath" | "storageGroups">;

const ROOT = "root";

/** Maps items to their paths on the target, and filters out those that are not synced. */
export class Paths {
  readonly #settings: PathSettings;
  readonly #refuse: (refusal: CopyRefusal) => void;

  /** `refuse` is called for series whose paths would be too long on the target. */
  constructor(settings: PathSettings, refuse: (refusal: CopyRefusal) => void) {
    this.#settings = settings;
    this.#refuse = refuse;
  }

  takes(device: string): boolean {
    return isSent(device, this.#settings.storageGroups);
  }

  /** Returns the item with its target path, or undefined if none of it can be sent. */
  there(item: ImportItem): ImportItem | undefined {
    const device = pathThere(item.device, this.#settings.targetPath);
    const room = MAX_PATH_LENGTH - device.length - 1;
    if (item.kind === "series" && item.alias !== undefined && item.alias.length > room) {
      this.#refuseLong(`${item.device}.${item.alias}`);
      return this.there({ ...item, alias: undefined });
    }
    if (item.measurements.every(({ length }) => length <= room)) return { ...item, device };
    const kept = item.measurements.flatMap((name, i) => (name.length <= room ? [i] : []));
    if (item.kind !== "deletion")
      for (const name of item.measurements) if (name.length > room) this.#refuseLong(`${item.device}.${name}`);
    if (kept.length === 0) return undefined;
    if (item.kind === "rows") return withOnlyColumns({ ...item, device }, kept);
    return { ...item, device, measurements: kept.map((i) => item.measurements[i] ?? "") };
  }

  #refuseLong(path: string): void {
    this.#refuse({
      path,
      reason: `its path would be longer than ${MAX_PATH_LENGTH} characters below ${this.#settings.targetPath}`,
    });
  }
}

export function isSent(device: string, storageGroups: readonly string[]): boolean {
  return storageGroups.length === 0 || storageGroups.some((path) => isPrefixPath(path, device));
}

/** Returns the target paths of the storage groups that the target needs. */
export function storageGroupsThere(
  all: readonly string[],
  { storageGroups, targetPath }: PathSettings,
): readonly string[] {
  const isNeeded = (group: string) =>
    isSent(group, storageGroups) || storageGroups.some((path) => isPrefixPath(group, path));
  return all.filter(isNeeded).map((group) => pathThere(group, targetPath));
}

export function policiesOf({ policies }: CopySource): PolicyMap {
  return new Map(policies);
}

/**
 * Returns the default retention policies that are sent. Below a path that is no site, policies are ordinary paths, and the
 * list only tells the target which databases are InfluxDB's.
 */
export function defaultPoliciesThere(source: CopySource, settings: PathSettings): readonly string[] {
  const hasPolicies = settings.targetPath === ROOT || isSitePath(settings.targetPath);
  if (!source.isCurrent) return [];
  const policies = policiesOf(source);
  // A database that was dropped and created again may have returned to `autogen`, so those are listed too.
  const defaults = policyPathsOf(hasPolicies ? source.storageGroups : (source.influxStorageGroups ?? [])).map(
    (path) => policies.get(policyOfPath(path).database)?.defaultPath ?? path,
  );
  return storageGroupsThere([...new Set(defaults)], settings);
}

/** Converts a source path to a target path. */
export function pathThere(path: string, targetPath: string): string {
  return targetPath === ROOT ? path : `${targetPath}${path.slice(ROOT.length)}`;
}
