import { RingtideError } from "../errors.ts";
import { IDLE_KEYS, isOfIotdbEngine, OTHER_NAMES, ownNameOf } from "./iotdb-keys.ts";
import { type ConfigFile, fileOfKey, KEYS, SECRET_KEYS } from "./schema.ts";

/**
 * Returns the candidate with the smallest edit distance from `text`, preferring those that contain `text`. The first
 * wins a tie.
 */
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
 * Counts the insertions, deletions, substitutions and adjacent swaps between two strings. Only the first 100 characters
 * of `text` count, which bounds the cost for huge inputs.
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
  /** The paths that releases up to 0.6.0 used instead, because they took quotes and comments literally. */
  readonly literalPaths?: readonly string[];
}

export const COMMAND_LINE = "command line";

const FILE_NAMES: Readonly<Record<ConfigFile, string>> = {
  cluster: "ringtide-cluster.properties",
  engine: "ringtide-engine.properties",
};

/**
 * Reads the settings of a properties file, which consists of `key=value` lines, empty lines and `#` comments. Throws
 * CONFIG_INVALID_VALUE for any other line or a repeated key, and CONFIG_UNKNOWN_KEY for a key that does not belong in
 * this file.
 */
export function readProperties(content: string, path: string, file: ConfigFile): Setting[] {
  const lines = readLines(content, path);
  for (const setting of lines) {
    if (file === "engine") refuseFileOfIotdb(setting, lines);
    checkKnown(setting, file);
  }
  return withoutRepeats(lines);
}

/** Throws CONFIG_INVALID_VALUE if a key is repeated. */
export function withoutRepeats(lines: readonly Setting[]): Setting[] {
  const settings = new Map<string, Setting>();
  for (const setting of lines) {
    const earlier = settings.get(setting.key);
    if (earlier !== undefined)
      throw new RingtideError(
        "CONFIG_INVALID_VALUE",
        `${setting.where}: ${setting.key} is already set at ${earlier.where}`,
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

/**
 * Parses a properties file, accepting a byte order mark and any line ending. Throws CONFIG_INVALID_VALUE for a
 * malformed line.
 */
export function readLines(content: string, path: string): Setting[] {
  if (content.includes("\0"))
    throw new RingtideError("CONFIG_INVALID_VALUE", `${path}:1: the file is in UTF-16 or binary: save it as UTF-8`);
  const settings: Setting[] = [];
  for (const [i, raw] of content
    .replace(/^\ufeff/, "")
    .split(/\r\n|\n|\r/)
    .entries()) {
    const line = raw.trim();
    if (line === "" || line.startsWith("#")) continue;
    const where = `${path}:${i + 1}`;
    const equals = line.indexOf("=");
    const key = line.slice(0, equals).trim();
    const secret = Array.from(SECRET_KEYS).find((name) => line.startsWith(name));
    // In `proxy: http://user:a=b@host`, a part of the password would be shown as an unknown key.
    if (equals <= 0 || (secret !== undefined && /[\s:]/.test(key)))
      throw new RingtideError("CONFIG_INVALID_VALUE", `${where}: '${secret ?? line}' is not a key=value line`);
    settings.push({
      key: mainNameOf(key),
      value: line.slice(equals + 1).trim(),
      where,
    });
  }
  return settings;
}

/**
 * Rejects a copied iotdb-engine.properties, most of whose keys do not apply. The error lists the settings worth
 * keeping.
 */
function refuseFileOfIotdb({ key, where }: Setting, lines: readonly Setting[]): void {
  if (fileOfKey(key) === "engine" || !isOfIotdbEngine(key)) return;
  const kept = lines.flatMap((line) => {
    const name = ownNameOf(line.key);
    return fileOfKey(name) === "engine" ? [`${name}=${line.value}`] : [];
  });
  const advice = kept.length === 0 ? "" : `, and set there: ${kept.join(", ")}`;
  throw new RingtideError(
    "CONFIG_UNKNOWN_KEY",
    `${where}: '${key}' is a key of Apache IoTDB's engine. Use the ringtide-engine.properties that ships with Ringtide${advice}`,
    { details: { key, kept } },
  );
}

/** Reads flags as settings. They may have keys of both files. */
export function readFlags(flags: Readonly<Record<string, string>>): Setting[] {
  const settings = Object.entries(flags).map(([key, value]) => {
    const setting = { key: mainNameOf(key), value: value.trim(), where: COMMAND_LINE };
    checkKnown(setting);
    return setting;
  });
  return withoutRepeats(settings);
}

function mainNameOf(key: string): string {
  return Object.hasOwn(OTHER_NAMES, key) ? (OTHER_NAMES[key] as string) : key;
}

function checkKnown({ key, where }: Setting, file?: ConfigFile): void {
  if (file === "cluster" && Object.hasOwn(IDLE_KEYS, key)) return;
  const home = fileOfKey(key);
  if (home === undefined) {
    const known = nearest(key, [...KEYS.keys(), ...Object.keys(IDLE_KEYS)]);
    throw new RingtideError(
      "CONFIG_UNKNOWN_KEY",
      `${where}: unknown key '${key}'; the closest match is ${known}. See docs/configuration.md`,
      { details: { key, nearest: known } },
    );
  }
  if (file !== undefined && home !== file)
    throw new RingtideError("CONFIG_UNKNOWN_KEY", `${where}: key '${key}' belongs in ${FILE_NAMES[home]}`, {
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
      throw new RingtideError("CONFIG_INVALID_VALUE", `command line: '${args[i]}' is not a flag; expected --key value`);
    const value = match?.[2] ?? args[++i];
    if (value === undefined) throw new RingtideError("CONFIG_INVALID_VALUE", `command line: --${key} needs a value`);
    if (Object.hasOwn(flags, key))
      throw new RingtideError("CONFIG_INVALID_VALUE", `command line: --${key} is given twice`);
    flags[key] = value;
  }
  return flags;
}
