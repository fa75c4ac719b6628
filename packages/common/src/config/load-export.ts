import { COLLECTOR_KEYS, SYNCTOOL_KEYS } from "./export-keys.ts";
import type { Key } from "./key.ts";
import { loadKeys } from "./load-keys.ts";
import type { ValuesOf } from "./schema.ts";
import { readLines, type Setting } from "./settings.ts";

export type CollectorConfig = ValuesOf<typeof COLLECTOR_KEYS>;
export type SyncToolConfig = ValuesOf<typeof SYNCTOOL_KEYS>;

type Flags = Readonly<Record<string, string>>;

/** OpenMLDB keys that Ringtide ignores, each with the reason. */
const NOT_NEEDED: readonly (readonly [RegExp, string])[] = [
  [/^(zk_|zookeeper\.)/, "the cluster itself tracks tasks, collectors and SyncTools"],
  [/^sync_task\.progress_path$/, "each table records its own progress"],
  [/^sync_task\.check_period$/, "see commit_interval_ms"],
  [/^data\.cache_path$/, "see work_dir"],
  [/^(openmldb_log_dir|log_file_\w+)$/, "the log goes to standard output"],
  [/^(request\.timeout|request_max_retry|request_sleep_time)$/, "failed requests are retried indefinitely"],
  [/^(server\.(worker|io)_threads|flink\.slots|thread_pool_size|num_threads|role)$/, "it is not configurable"],
];

/** `path` is only for messages. */
export function loadCollectorConfig(content: string, path: string, flags: Flags, isWindows: boolean) {
  const lines = readLines(content, path).map((line) => ({ ...line, key: line.key.replace(/^--?/, "") }));
  return load(COLLECTOR_KEYS, lines, flags, isWindows);
}

export function loadSyncToolConfig(content: string, path: string, flags: Flags, isWindows: boolean) {
  return load(SYNCTOOL_KEYS, readLines(content, path), flags, isWindows);
}

function load<Keys extends Readonly<Record<string, Key<unknown>>>>(
  keys: Keys,
  lines: readonly Setting[],
  flags: Flags,
  isWindows: boolean,
) {
  const insteadOf = ({ key }: Setting) => NOT_NEEDED.find(([names]) => names.test(key))?.[1];
  const warnings = lines.flatMap((line) => {
    const instead = insteadOf(line);
    return instead === undefined ? [] : [`${line.where}: ${line.key} is no longer needed: ${instead}`];
  });
  const needed = lines.filter((line) => insteadOf(line) === undefined);
  return { config: loadKeys(keys, needed, flags, isWindows), warnings };
}
