import { RingtideError } from "../errors.ts";
import { CLUSTER_KEYS } from "./cluster-keys.ts";
import { checkConsistent } from "./consistency.ts";
import { completeSeeds, IDLE_KEYS, type IdleKey } from "./iotdb-keys.ts";
import type { Key } from "./key.ts";
import { type MachineMemory, withMemoryDefaults } from "./memory.ts";
import { type Config, fieldName, KEYS } from "./schema.ts";
import { invalidValue, readFlags, readProperties, type Setting } from "./settings.ts";
import { readValue } from "./values.ts";

export interface ConfigSources {
  /** The contents of the two files. Their paths are only for messages. */
  readonly clusterText: string;
  readonly engineText: string;
  readonly clusterFile: string;
  readonly engineFile: string;
  /** The flags of the command line, which override the files. */
  readonly flags: Readonly<Record<string, string>>;
  /** Determines the default of memory_budget_bytes. */
  readonly machine?: MachineMemory;
  readonly isWindows?: boolean;
}

export interface LoadedConfig {
  readonly config: Config;
  readonly warnings: string[];
  /** Each key's value as text, and its origin. `where` is `default` for a key that was not set. */
  readonly settings: readonly Setting[];
}

/**
 * Reads the configuration from both files and the flags, and adds the defaults. Throws CONFIG_UNKNOWN_KEY,
 * CONFIG_INVALID_VALUE, CONFIG_CONFLICT or UNSUPPORTED. Each names the file and line, or the flag. There is a warning
 * for each key without effect.
 */
export function loadConfig(sources: ConfigSources): LoadedConfig {
  const inCluster = readProperties(sources.clusterText, sources.clusterFile, "cluster");
  const others = [...readProperties(sources.engineText, sources.engineFile, "engine"), ...readFlags(sources.flags)];
  const plain = (setting: Setting): Setting => readValue(setting, sources.isWindows === true);
  // heartbeat_interval_ms is IoTDB's ignored key in the cluster file, but a Ringtide key in the engine file and flags.
  const idle = [...inCluster, ...others.filter(({ key }) => !KEYS.has(key))].filter(({ key }) =>
    Object.hasOwn(IDLE_KEYS, key),
  );
  const settings = new Map<string, Setting>();
  for (const setting of [...inCluster, ...others]) if (!idle.includes(setting)) settings.set(setting.key, setting);
  for (const [name, setting] of settings) settings.set(name, plain(setting));
  const warnings = [...idleWarnings(idle.map(plain)), ...readSeeds(settings)];

  const fields: Record<string, unknown> = {};
  const effective: Setting[] = [];
  for (const [name, key] of KEYS) {
    const setting = settings.get(name) ?? { key: name, value: key.defaultText, where: "default" };
    const value = key.parse(setting.value);
    if (value === undefined) throw invalidValue(setting, `expected ${key.allowed}`);
    if (key.later !== undefined && setting.value !== key.defaultText) throw notYet(setting, key);
    fields[fieldName(name)] = value;
    effective.push(setting);
  }
  // The loop above has filled exactly the fields of Config, because its type comes from the same keys.
  const given = fields as Config;
  const config = withMemoryDefaults(given, sources.machine);
  checkConsistent(config, given);
  warnings.push(...reservedWarnings(settings));
  return { config, warnings, settings: effective };
}

/** Completes seeds that give only their meta port, and returns a warning if there were any. */
function readSeeds(settings: Map<string, Setting>): readonly string[] {
  const setting = settings.get("seed_nodes");
  if (setting === undefined) return [];
  const portOf = (key: "internal_meta_port" | "internal_data_port" | "cluster_rpc_port") =>
    Number(settings.get(key)?.value ?? CLUSTER_KEYS[key].defaultText);
  const value = completeSeeds(setting.value, {
    metaPort: portOf("internal_meta_port"),
    dataPort: portOf("internal_data_port"),
    clientPort: portOf("cluster_rpc_port"),
  });
  if (value === undefined) return [];
  settings.set("seed_nodes", { ...setting, value });
  return [`${setting.where}: seed_nodes is read as ${value}`];
}

function reservedWarnings(settings: ReadonlyMap<string, Setting>): string[] {
  const warnings: string[] = [];
  for (const [name, key] of KEYS) {
    const setting = settings.get(name);
    if (key.reserved === undefined || setting === undefined || setting.value === key.defaultText) continue;
    warnings.push(`${setting.where}: ${name} has no effect in this version: ${key.reserved}`);
  }
  return warnings;
}

function idleWarnings(settings: readonly Setting[]): string[] {
  const warnings: string[] = [];
  for (const setting of settings) {
    const { refused, instead, defaultText } = IDLE_KEYS[setting.key] as IdleKey;
    if (refused === undefined) warnings.push(`${setting.where}: ${setting.key} has no effect here: ${instead}`);
    else if (setting.value.toLowerCase() !== defaultText)
      throw invalidValue(setting, `expected ${defaultText}: ${instead}`);
  }
  return warnings;
}

/** Returns the error for a valid value that this version does not implement. */
function notYet({ key, value, where }: Setting, { defaultText, later }: Key<unknown>): RingtideError {
  return new RingtideError(
    "UNSUPPORTED",
    `${where}: ${key}='${value}' is not supported yet; leave it at '${defaultText}': ${later}`,
    {
      details: { key, value },
    },
  );
}
