/* Reads and changes the settings of a connection. */
import { fail, SqlState } from "../base/errors.ts";
import type { Settings, SettingValues } from "../base/executor.ts";
import { type Definition, findDefinition } from "./definitions.ts";
import { amountText, onOrOff, parseAmount, schemasOf } from "./formats.ts";

const MAX_VALUE_LENGTH = 4096;
/** Each savepoint keeps a copy. */
const MAX_TOTAL_LENGTH = 16_384;

export function definitionOf(name: string): Definition {
  return findDefinition(name) ?? unknownSetting(name);
}

/** Undefined if the setting does not exist. A custom one exists once it is set. */
export function findValue(values: SettingValues, name: string): string | undefined {
  const definition = findDefinition(name);
  if (definition === undefined) return undefined;
  return values[definition.name] ?? (definition.isHidden && name.includes(".") ? undefined : definition.initial);
}

export function settingValue(values: SettingValues, name: string): string {
  return findValue(values, name) ?? unknownSetting(name);
}

function unknownSetting(name: string): never {
  const hint = name === "tables" ? "Query information_schema.tables, or use \\dt in psql." : undefined;
  return fail(SqlState.undefinedObject, `unrecognized configuration parameter "${name}"`, { hint });
}

/** Checks a value for SET, and returns it as SHOW prints it. */
export function acceptedValue(values: SettingValues, definition: Definition, value: string): string {
  const { name, context, initial, accept, hint } = definition;
  if (context !== "user" && value.toLowerCase() === initial.toLowerCase()) return initial;
  if (context === "superuser") fail(SqlState.noPrivilege, `permission denied to set parameter "${name}"`);
  if (context !== "user") fail(SqlState.fixedSetting, `parameter "${name}" cannot be changed`);
  const isOtherUser = value !== values["session_authorization"];
  if (name === "session_authorization" && isOtherUser)
    fail(SqlState.noPrivilege, "permission denied to set session authorization", { hint: "Log in as that user." });
  const isRefused = value.length > MAX_VALUE_LENGTH || (name === "role" && isOtherUser && value !== initial);
  const typed = accept ? accept(value, values[name] ?? initial) : typedValue(definition, value);
  if (typed !== undefined && !isRefused) return typed;
  const advice = hint ?? (accept || isRefused ? `Use '${initial}'.` : expectedValues(definition));
  return fail(SqlState.invalidParameterValue, `${name} cannot be set to "${value}"`, { hint: advice });
}

function typedValue({ type, unit, min, max, choices }: Definition, value: string): string | undefined {
  if (type === "string") return value;
  if (type === "bool") return onOrOff(value);
  if (type === "enum") return choices.find((choice) => choice === value.toLowerCase() || choice === onOrOff(value));
  const exact = parseAmount(value, unit) ?? Number.NaN;
  const amount = type === "integer" ? Math.round(exact) : exact;
  return amount >= Number(min) && amount <= Number(max) ? amountText(amount, unit) : undefined;
}

function expectedValues({ type, unit, min, max, choices }: Definition): string {
  if (type === "bool") return "Use on or off.";
  if (type === "enum") return `Use one of: ${choices.join(", ")}.`;
  return `Use a number from ${min} to ${max}${unit && `, in units of ${unit}`}.`;
}

export function withValue(values: SettingValues, name: string, value: string): SettingValues {
  const changed = { ...values, [name]: value };
  if (Object.entries(changed).join().length > MAX_TOTAL_LENGTH)
    fail(SqlState.limitExceeded, "the settings of this connection exceed 16 KiB: use shorter values, or RESET ALL");
  return changed;
}

/** Applies the parameters of the startup message, including the `-c name=value` of `options`. */
export function initialValues(parameters: ReadonlyMap<string, string>): SettingValues {
  let values: SettingValues = { session_authorization: parameters.get("user") ?? "" };
  const options = (parameters.get("options") ?? "").matchAll(/(?:-c\s*|--)?([^\s=]+)=?((?:\\.|\S)*)/g);
  const pairs = Array.from(options, ([, key, value]) => [key?.replaceAll("-", "_"), value?.replace(/\\(.)/g, "$1")]);
  for (const [key = "", value = ""] of [...pairs, ...parameters]) {
    if (/^(user|database|options|_pq_\..*)$/.test(key)) continue;
    const definition = definitionOf(key);
    // These two contexts differ from `user` and `superuser` only in that SET cannot change them.
    const context = { backend: "user", "superuser-backend": "superuser" }[definition.context] ?? definition.context;
    values = withValue(values, definition.name, acceptedValue(values, { ...definition, context }, value));
  }
  return values;
}

export function statementSettings(values: SettingValues): Settings {
  const path = settingValue(values, "search_path");
  const isDefault = path === definitionOf("search_path").initial;
  return {
    timeZone: settingValue(values, "TimeZone"),
    searchPath: isDefault ? undefined : schemasOf(path)?.filter((name) => name !== "$user"),
    pushdown: settingValue(values, "ringtide.pushdown") === "on",
    values,
  };
}
