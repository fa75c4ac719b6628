import { RingtideError } from "../errors.ts";
import { IDLE_KEYS, isOfIotdbEngine, OTHER_NAMES, ownNameOf } from "./iotdb-keys.ts";
import { type ConfigFile, fileOfKey, KEYS, SECRET_KEYS } from "./schema.ts";

/** The candidate with the smallest edit distance from `text`; the first of several. Those that have all of it come first. */
export function nearest(text: string, candidates: readonly string[]): string {
  const longer = candidates.filter((candidate) => text !== "" && candidate.includes(text));
  let best = candidates[0] ?? "";
  let bestDistance = Number.POSITIVE_INFINITY;
  for (const candidate of longer.length > 0 ? longer : candidates) {
    const distance = editDistance(text, candidate);
    if (distance < bestDistance) [best, bestDistance] = [candidate, distance];
  }
  return best;
}

/**
 * The number of letters to add, drop, change or swap with a neighbour. Only the first 100 letters of `text` count, so
 * that a text of a megabyte costs nothing.
 */
export function editDistance(text: string, to: string): number {
  const from = text.slice(0, 100);
  let beforePrevious: number[] = [];
  let previous = Array.from({ length: to.length + 1 }, (_, index) => index);
  for (let i = 1; i <= from.length; i++) {
    const current = [i];
    for (let j = 1; j <= to.length; j++) {
      const change = from[i - 1] === to[j - 1] ? 0 : 1;
      let cost = Math.min(
        (previous[j] as number) + 1,
        (current[j - 1] as number) + 1,
        (previous[j - 1] as number) + change,
      );
      if (i > 1 && j > 1 && from[i - 1] === to[j - 2] && from[i - 2] === to[j - 1]) {
        cost = Math.min(cost, (beforePrevious[j - 2] as number) + 1);
      }
      current.push(cost);
    }
    beforePrevious = previous;
    previous = current;
  }
  return previous[to.length] as number;
}

/** One `key=value` and where it was given: `conf/ringtide-cluster.properties:12`, or `command line`. */
export interface Setting {
  readonly key: string;
  readonly value: string;
  readonly where: string;
}

const FILE_NAMES: Readonly<Record<ConfigFile, string>> = {
  cluster: "ringtide-cluster.properties",
  engine: "ringtide-engine.properties",
};

/**
 * Reads the settings of a properties file. It has `key=value` lines, empty lines, and lines that begin with `#`. Throws
 * CONFIG_INVALID_VALUE for any other line and for a repeated key. Throws CONFIG_UNKNOWN_KEY for a key that does not
 * belong into this file.
 */
export function readProperties(content: string, path: string, file: ConfigFile): Setting[] {
  const lines = readLines(content, path);
  for (const setting of lines) {
    if (file === "engine") refuseFileOfIotdb(setting, lines);
    checkKnown(setting, file);
  }
  return withoutRepeats(lines);
}

/** CONFIG_INVALID_VALUE when a key is there twice. */
export function withoutRepeats(lines: readonly Setting[]): Setting[] {
  const settings = new Map<string, Setting>();
  for (const setting of lines) {
    const earlier = settings.get(setting.key);
    if (earlier !== undefined)
      throw new RingtideError(
        "CONFIG_INVALID_VALUE",
        `${setting.where}: ${setting.key} is set already at ${earlier.where}`,
      );
    settings.set(setting.key, setting);
  }
  return [...settings.values()];
}

export function invalidValue({ key, value, where }: Setting, allowed: string): RingtideError {
  const known = SECRET_KEYS.has(key) ? "***" : value;
  const shown = known.length > 200 ? `${known.slice(0, 197)}...` : known;
  return new RingtideError("CONFIG_INVALID_VALUE", `${where}: ${key}='${shown}' is not allowed; ${allowed}`, {
    details: { key, value: shown },
  });
}

/** The lines of a properties file, as people save it. CONFIG_INVALID_VALUE when one is no setting. */
export function readLines(content: string, path: string): Setting[] {
  const settings: Setting[] = [];
  for (const [i, raw] of content
    .replace(/^\ufeff/, "")
    .split(/\r\n|\n|\r/)
    .entries()) {
    const line = raw.trim();
    if (line === "" || line.startsWith("#")) continue;
    const where = `${path}:${i + 1}`;
    const equals = line.indexOf("=");
    if (equals <= 0) {
      const shown = Array.from(SECRET_KEYS).find((key) => line.startsWith(key)) ?? line;
      throw new RingtideError("CONFIG_INVALID_VALUE", `${where}: '${shown}' is no key=value line`);
    }
    const key = line.slice(0, equals).trim();
    settings.push({
      key: Object.hasOwn(OTHER_NAMES, key) ? (OTHER_NAMES[key] as string) : key,
      value: line.slice(equals + 1).trim(),
      where,
    });
  }
  return settings;
}

/** A copied iotdb-engine.properties has many keys that mean nothing here. Names the lines that are worth keeping. */
function refuseFileOfIotdb({ key, where }: Setting, lines: readonly Setting[]): void {
  if (fileOfKey(key) === "engine" || !isOfIotdbEngine(key)) return;
  const kept = lines.flatMap((line) => {
    const name = ownNameOf(line.key);
    return fileOfKey(name) === "engine" ? [`${name}=${line.value}`] : [];
  });
  const advice = kept.length === 0 ? "" : `, and set there: ${kept.join(", ")}`;
  throw new RingtideError(
    "CONFIG_UNKNOWN_KEY",
    `${where}: '${key}' is a key of Apache IoTDB's engine. Take the ringtide-engine.properties that comes with Ringtide${advice}`,
    { details: { key, kept } },
  );
}

/** Reads flags as settings. They may have keys of both files. */
export function readFlags(flags: Readonly<Record<string, string>>): Setting[] {
  return Object.entries(flags).map(([key, value]) => {
    const setting = { key, value: value.trim(), where: "command line" };
    checkKnown(setting);
    return setting;
  });
}

function checkKnown({ key, where }: Setting, file?: ConfigFile): void {
  if (file === "cluster" && Object.hasOwn(IDLE_KEYS, key)) return;
  const home = fileOfKey(key);
  if (home === undefined) {
    const known = nearest(key, [...KEYS.keys(), ...Object.keys(IDLE_KEYS)]);
    throw new RingtideError(
      "CONFIG_UNKNOWN_KEY",
      `${where}: there is no key '${key}'; the nearest is ${known}. See docs/configuration.md`,
      { details: { key, nearest: known } },
    );
  }
  if (file !== undefined && home !== file)
    throw new RingtideError("CONFIG_UNKNOWN_KEY", `${where}: key '${key}' belongs into ${FILE_NAMES[home]}`, {
      details: { key },
    });
}

/**
 * Reads the flags of a command line: `--key value`, `--key=value`, and both with a single dash. Throws
 * CONFIG_INVALID_VALUE for anything else, for a flag without a value and for a repeated flag. `loadConfig` checks that
 * the key exists.
 */
export function parseFlags(args: readonly string[]): Record<string, string> {
  const flags: Record<string, string> = {};
  for (let i = 0; i < args.length; i++) {
    const match = /^--?([A-Za-z][\w.-]*)(?:=([\s\S]*))?$/.exec(args[i] ?? "");
    const key = match?.[1];
    if (key === undefined)
      throw new RingtideError("CONFIG_INVALID_VALUE", `command line: '${args[i]}' is no flag; flags are --key value`);
    const value = match?.[2] ?? args[++i];
    if (value === undefined) throw new RingtideError("CONFIG_INVALID_VALUE", `command line: --${key} needs a value`);
    if (Object.hasOwn(flags, key))
      throw new RingtideError("CONFIG_INVALID_VALUE", `command line: --${key} is given twice`);
    flags[key] = value;
  }
  return flags;
}
