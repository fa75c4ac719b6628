import { RingtideError } from "../errors.ts";
import type { Key } from "./key.ts";
import { fieldName, type ValuesOf } from "./schema.ts";
import { COMMAND_LINE, invalidValue, nearest, type Setting, withoutRepeats } from "./settings.ts";
import { readValue } from "./values.ts";

/**
 * Loads the configuration of a sync or export program. Flags override the file, which overrides the defaults. Throws
 * CONFIG_UNKNOWN_KEY or CONFIG_INVALID_VALUE.
 */
export function loadKeys<Keys extends Readonly<Record<string, Key<unknown>>>>(
  keys: Keys,
  lines: readonly Setting[],
  flags: Readonly<Record<string, string>>,
  isWindows: boolean,
): ValuesOf<Keys> {
  const given = Object.entries(flags).map(([key, value]) => ({ key, value: value.trim(), where: COMMAND_LINE }));
  const settings = new Map([...withoutRepeats(lines), ...given].map((setting) => [setting.key, setting]));
  for (const setting of settings.values()) requireKnown(setting, Object.keys(keys));
  const fields: Record<string, unknown> = {};
  for (const [name, key] of Object.entries(keys)) {
    const setting = readValue(settings.get(name) ?? { key: name, value: key.defaultText, where: "default" }, isWindows);
    const value = key.parse(setting.value);
    if (value === undefined) throw invalidValue(setting, `expected ${key.allowed}`);
    fields[fieldName(name)] = value;
  }
  // The loop above has filled exactly these fields.
  return fields as ValuesOf<Keys>;
}

function requireKnown({ key, where }: Setting, names: readonly string[]): void {
  if (names.includes(key)) return;
  const known = nearest(key, names);
  throw new RingtideError("CONFIG_UNKNOWN_KEY", `${where}: unknown key '${key}'; the closest match is ${known}`, {
    details: { key, nearest: known },
  });
}
