import { existsSync, readFileSync } from "node:fs";
import { type LoadedConfig, loadConfig } from "../config/load.ts";
import {
  type CollectorConfig,
  loadCollectorConfig,
  loadSyncToolConfig,
  type SyncToolConfig,
} from "../config/load-export.ts";
import { loadSyncClientConfig, SYNC_CLIENT_SWITCHES, type SyncClientConfig } from "../config/load-sync-client.ts";
import type { Setting } from "../config/settings.ts";
import { requirePlainPath } from "../config/values.ts";
import { RingtideError } from "../errors.ts";
import { asDiskError } from "./disk-errors.ts";
import { machineMemory } from "./machine-limits.ts";
import { absolutePath } from "./platform/paths.ts";
import { PLATFORM } from "./platform/platform.ts";

export { type CollectorConfig, SYNC_CLIENT_SWITCHES, type SyncClientConfig, type SyncToolConfig };

const IS_WINDOWS = PLATFORM === "windows";

/** The configuration directory and flags that a node was started with. The files may have changed since. */
export interface ConfigPlace {
  readonly directory: string;
  readonly flags: Readonly<Record<string, string>>;
  /** The base of relative paths, if the caller is the node. */
  readonly home?: string;
}

/** Reads both configuration files, falling back to Apache IoTDB's file names. */
export function readConfigFiles({ directory, flags, home }: ConfigPlace): LoadedConfig {
  const cluster = chooseFile(directory, "cluster");
  const engine = chooseFile(directory, "engine");
  const { warnings, ...loaded } = loadConfig({
    clusterText: readText(cluster.path),
    engineText: readText(engine.path),
    clusterFile: cluster.path,
    engineFile: engine.path,
    flags,
    machine: machineMemory(),
    isWindows: IS_WINDOWS,
  });
  if (home !== undefined) for (const setting of loaded.settings) refuseLiteralPaths(setting, home);
  return { ...loaded, warnings: [...cluster.warnings, ...engine.warnings, ...warnings] };
}

/** A node that has stored its files under a name with quotes or a comment in it must not start without them. */
function refuseLiteralPaths({ key, value, where, literalPaths = [] }: Setting, home: string): void {
  const literal = literalPaths.find((path) => existsSync(absolutePath(path, home)));
  if (literal === undefined) return;
  throw new RingtideError(
    "CONFIG_CONFLICT",
    `${where}: ${key} is read as '${value}', but ${absolutePath(literal, home)} exists, which an earlier release used for this line. Move it to the path that was meant, or keep it by writing '${literal}' with the single quotes`,
  );
}

/** Returns the directory that a flag such as --home names. Throws if no shell has resolved its `~` or quotes. */
export function directoryFlag(flag: string, path: string): string {
  return requirePlainPath(flag, path, IS_WINDOWS);
}

/** Reads the sync client's configuration. The default directory is `conf`, where the file may be missing. */
export function readSyncClientFile({
  directory,
  flags,
}: Partial<Pick<ConfigPlace, "directory">> & Pick<ConfigPlace, "flags">): SyncClientConfig {
  const { path } = chooseFile(directory ?? "conf", "sync-client");
  const content = directory === undefined && !existsSync(path) ? "" : readText(path);
  return loadSyncClientConfig(content, path, flags, IS_WINDOWS);
}

/** Locates a program's configuration. Without `path`, the shipped file is used, or the defaults if that is missing. */
interface ProgramPlace extends Pick<ConfigPlace, "flags"> {
  readonly path: string | undefined;
}

export function readCollectorFile({ path, flags }: ProgramPlace) {
  return loadCollectorConfig(...contentOf(path, "conf/data_collector.flags"), flags, IS_WINDOWS);
}

export function readSyncToolFile({ path, flags }: ProgramPlace) {
  return loadSyncToolConfig(...contentOf(path, "conf/synctool.properties"), flags, IS_WINDOWS);
}

function contentOf(path: string | undefined, shipped: string): readonly [content: string, path: string] {
  return [path === undefined && !existsSync(shipped) ? "" : readText(path ?? shipped), path ?? shipped];
}

/** `ringtide-….properties`, unless only `iotdb-….properties` exists. */
function chooseFile(directory: string, file: "cluster" | "engine" | "sync-client") {
  const own = `${directory}/ringtide-${file}.properties`;
  const copied = `${directory}/iotdb-${file}.properties`;
  if (!existsSync(copied)) return { path: own, warnings: [] };
  if (!existsSync(own)) return { path: copied, warnings: [] };
  return { path: own, warnings: [`${copied} is not read, because ${own} exists`] };
}

function readText(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    const known = asDiskError(error);
    if (known.code === "DISK_DENIED") throw known;
    throw new RingtideError("DISK_NOT_FOUND", `cannot read ${path}: specify the configuration directory with -c`, {
      cause: error,
    });
  }
}
