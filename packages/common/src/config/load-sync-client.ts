import { loadKeys } from "./load-keys.ts";
import type { ValuesOf } from "./schema.ts";
import { readLines } from "./settings.ts";
import { SYNC_CLIENT_KEYS } from "./sync-client-keys.ts";

/** Keys that take true or false. */
export const SYNC_CLIENT_SWITCHES: ReadonlySet<string> = new Set(
  Object.entries(SYNC_CLIENT_KEYS).flatMap(([name, { type }]) => (type === "boolean" ? [name] : [])),
);

export type SyncClientConfig = ValuesOf<typeof SYNC_CLIENT_KEYS>;

/** Reads the configuration from the file and the flags. `path` is only for messages. */
export function loadSyncClientConfig(
  content: string,
  path: string,
  flags: Readonly<Record<string, string>>,
  isWindows: boolean,
): SyncClientConfig {
  return loadKeys(SYNC_CLIENT_KEYS, readLines(content, path), flags, isWindows);
}
