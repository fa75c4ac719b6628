import { existsSync, readFileSync } from "node:fs";
import { type LoadedConfig, loadConfig } from "../config/load.ts";
import {
  type CollectorConfig,
  loadCollectorConfig,
  loadSyncToolConfig,
  type SyncToolConfig,
} from "../config/load-export.ts";
import { loadSyncClientConfig, SYNC_CLIENT_SWITCHES, type SyncClientConfig } from "../config/load-sync-client.ts";
import { RingtideError } from "../errors.ts";
import { asDiskError } from "./disk-errors.ts";
import { machineMemory } from "./machine-limits.ts";

export { type CollectorConfig, SYNC_CLIENT_SWITCHES, type SyncClientConfig, type SyncToolConfig };

/** The configuration directory and flags that a node was started with. The files may have changed since. */
export interface ConfigPlace {
  readonly directory: string;
  readonly flags: Readonly<Record<string, string>>;
}

/** Reads both configuration files, falling back to Apache IoTDB's file names. */
export function readConfigFiles({ directory, flags }: ConfigPlace): LoadedConfig {
  const cluster = chooseFile(directory, "cluster");
  const engine = chooseFile(directory, "engine");
  const { warnings, ...loaded } = loadConfig({
    clusterText: readText(cluster.path),
    engineText: readText(engine.path),
    clusterFile: cluster.path,
    engineFile: engine.path,
    flags,
    machine: machineMemory(),
  });
  return { ...loaded, warnings: [...cluster.warnings, ...engine.warnings, ...warnings] };
}

/** Reads the sync client's configuration. The default directory is `conf`, where the file may be missing. */
export function readSyncClientFile({
  directory,
  flags,
}: Partial<Pick<ConfigPlace, "directory">> & Pick<ConfigPlace, "flags">): SyncClientConfig {
  const { path } = chooseFile(directory ?? "conf", "sync-client");
  const content = directory === undefined && !existsSync(path) ? "" : readText(path);
  return loadSyncClientConfig(content, path, flags);
}

/** Locates a program's configuration. Without `path`, the shipped file is used, or the defaults if that is missing. */
interface ProgramPlace extends Pick<ConfigPlace, "flags"> {
  readonly path: string | undefined;
}

export function readCollectorFile({ path, flags }: ProgramPlace) {
  return loadCollectorConfig(...contentOf(path, "conf/data_collector.flags"), flags);
}

export function readSyncToolFile({ path, flags }: ProgramPlace) {
  return loadSyncToolConfig(...contentOf(path, "conf/synctool.properties"), flags);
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
