import { CLUSTER_KEYS } from "./cluster-keys.ts";
import { ENGINE_KEYS } from "./engine-keys.ts";
import { IDLE_KEYS } from "./iotdb-keys.ts";
import type { Key } from "./key.ts";

/** The two configuration files of a node. */
export type ConfigFile = "cluster" | "engine";

const ALL_KEYS = { ...CLUSTER_KEYS, ...ENGINE_KEYS } as const;
type AllKeys = typeof ALL_KEYS;

type CamelCase<S extends string> = S extends `${infer Head}_${infer Tail}`
  ? `${Head}${Capitalize<CamelCase<Tail>>}`
  : S;
type ValueOf<K> = K extends Key<infer T> ? T : never;

/** The parsed values of a set of keys, as fields in camel case. */
export type ValuesOf<Keys> = {
  readonly [Name in keyof Keys as CamelCase<Name & string>]: ValueOf<Keys[Name]>;
};

/** The configuration of a node. */
export type Config = ValuesOf<AllKeys>;

/** All of a node's keys except the ignored IoTDB keys, in the order of the shipped files. */
export const KEYS: ReadonlyMap<string, Key<unknown>> = new Map<string, Key<unknown>>(Object.entries(ALL_KEYS));

/** The file that a key belongs to. Undefined when the key does not exist. */
export function fileOfKey(name: string): ConfigFile | undefined {
  if (Object.hasOwn(ENGINE_KEYS, name)) return "engine";
  return Object.hasOwn(CLUSTER_KEYS, name) || Object.hasOwn(IDLE_KEYS, name) ? "cluster" : undefined;
}

/** Keys whose values must never be displayed or logged. */
export const SECRET_KEYS: ReadonlySet<string> = new Set([
  "internal_secret" satisfies keyof AllKeys,
  // The sync client's key, whose URL may contain a password.
  "proxy",
]);

/** Keys that LOAD CONFIGURATION applies. Changing any other key requires a restart. */
export const LIVE_KEYS: ReadonlySet<string> = new Set([
  "max_sessions_per_user",
  "max_statements_per_user",
  "max_insert_bytes_per_user",
  "connection_timeout_ms",
  "write_operation_timeout_ms",
  "read_operation_timeout_ms",
  "session_timeout_ms",
  "query_timeout_ms",
  "slow_query_ms",
  "max_query_concurrency",
  "max_series",
  "hold_upgrade_at",
  "alert_receivers_file",
  "log_level",
] satisfies (keyof AllKeys)[]);

/** `seed_nodes` → `seedNodes`. */
export function fieldName<Name extends string>(key: Name): CamelCase<Name> {
  return key.replace(/_([a-z0-9])/g, (_, letter: string) => letter.toUpperCase()) as CamelCase<Name>;
}
