/* The settings of a connection. A value that would change results in PostgreSQL, but not here, is refused. */
import { SqlError, SqlState } from "../base/errors.ts";
import type { Settings } from "../base/executor.ts";

export const SERVER_VERSION = "15.0";
const DEFAULT_SEARCH_PATH = '"$user", public';
const MAX_VALUE_LENGTH = 4096;
const UNITS_MS: Readonly<Record<string, number>> = { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1000, ms: 1 };

/** By the names of the settings, in PostgreSQL's spelling. */
export type SettingValues = Readonly<Record<string, string>>;

interface Definition {
  readonly initial: string;
  /** Returns the value to store, or undefined to refuse it. By default, only the initial value is accepted. */
  readonly accept?: (value: string) => string | undefined;
  readonly hint?: string;
  /** The client receives a ParameterStatus message when the value changes. */
  readonly reported?: boolean;
}

const NO_SNAPSHOT = "Transactions give no snapshot. Use READ COMMITTED.";
const ISOLATION = { initial: "read committed", accept: matching(/^read (un)?committed$/), hint: NO_SNAPSHOT };
/** Connection pools ask for READ WRITE whether or not they write. */
const READ_ONLY: Definition = { initial: "on", accept: (value) => onOrOff(value) && "on" };

export const DEFINITIONS: Readonly<Record<string, Definition>> = {
  application_name: { initial: "", accept: (value) => value, reported: true },
  bytea_output: { initial: "hex" },
  client_encoding: { initial: "UTF8", accept: matching(/^'?(utf[-_]?8|unicode|sql_ascii)'?$/, "UTF8"), reported: true },
  client_min_messages: { initial: "notice", accept: matching(/^(debug[1-5]?|log|info|notice|warning|error)$/) },
  DateStyle: { initial: "ISO, MDY", accept: matching(/^((iso|mdy|us)\b[ ,]*)+$/, "ISO, MDY"), reported: true },
  default_transaction_isolation: ISOLATION,
  default_transaction_read_only: { ...READ_ONLY, reported: true },
  extra_float_digits: { initial: "1", accept: matching(/^[123]$/) },
  idle_in_transaction_session_timeout: { initial: "0", accept: duration },
  in_hot_standby: { initial: "off", reported: true },
  integer_datetimes: { initial: "on", reported: true },
  IntervalStyle: { initial: "postgres", reported: true },
  is_superuser: { initial: "off", reported: true },
  jit: { initial: "off", accept: onOrOff },
  lc_collate: { initial: "C" },
  lock_timeout: { initial: "0", accept: duration },
  max_identifier_length: { initial: "63" },
  max_index_keys: { initial: "32" },
  "ringtide.pushdown": { initial: "on", accept: onOrOff, hint: "Use on or off." },
  role: { initial: "none" },
  search_path: { initial: DEFAULT_SEARCH_PATH, accept: (value) => schemasOf(value) && value },
  server_encoding: { initial: "UTF8", reported: true },
  server_version: { initial: SERVER_VERSION, reported: true },
  server_version_num: { initial: String(Number.parseInt(SERVER_VERSION, 10) * 10_000) },
  session_authorization: { initial: "", accept: () => undefined, hint: "Log in as that user.", reported: true },
  standard_conforming_strings: { initial: "on", accept: matching(/^(on|true|yes|1)$/, "on"), reported: true },
  statement_timeout: { initial: "0", accept: duration, hint: "Use milliseconds, or a duration such as '30s'." },
  TimeZone: { initial: "UTC", accept: timeZone, hint: "Use a name such as 'Asia/Kolkata'.", reported: true },
  transaction_isolation: ISOLATION,
  transaction_read_only: READ_ONLY,
};

export function findSetting(name: string): string | undefined {
  return Object.keys(DEFINITIONS).find((known) => known.toLowerCase() === name.toLowerCase());
}

export function settingName(name: string): string {
  const known = findSetting(name);
  if (known !== undefined) return known;
  const hint = name === "tables" ? "Query information_schema.tables, or use \\dt in psql." : undefined;
  throw new SqlError(SqlState.undefinedObject, `the setting "${name}" is unknown or not supported`, { hint });
}

export function acceptedValue(name: string, value: string): string {
  const { initial, accept, hint = `Use '${initial}'.` } = DEFINITIONS[name] as Definition;
  if (accept === undefined && value.toLowerCase() === initial.toLowerCase()) return initial;
  const accepted = value.length > MAX_VALUE_LENGTH ? undefined : accept?.(value);
  if (accepted !== undefined) return accepted;
  throw new SqlError(SqlState.invalidParameterValue, `${name} cannot be set to "${value}"`, { hint });
}

/** Applies the parameters of the startup message, including the `-c name=value` of `options`. */
export function initialSettings(parameters: ReadonlyMap<string, string>): SettingValues {
  const values = Object.fromEntries(Object.entries(DEFINITIONS).map(([name, { initial }]) => [name, initial]));
  const options = (parameters.get("options") ?? "").matchAll(/(?:-c\s*|--)?([^\s=]+)=?((?:\\.|\S)*)/g);
  const pairs = Array.from(options, ([, key, value]) => [key?.replaceAll("-", "_"), value?.replace(/\\(.)/g, "$1")]);
  for (const [key = "", value = ""] of [...pairs, ...parameters]) {
    if (/^(user|database|options|_pq_\..*)$/.test(key)) continue;
    values[settingName(key)] = acceptedValue(settingName(key), value);
  }
  return { ...values, session_authorization: parameters.get("user") ?? "" };
}

export function engineSettings(values: SettingValues): Settings {
  const { TimeZone: timeZone = "UTC", search_path: path = "" } = values;
  const searchPath = path === DEFAULT_SEARCH_PATH ? undefined : schemasOf(path)?.filter((name) => name !== "$user");
  return { timeZone, searchPath, pushdown: values["ringtide.pushdown"] === "on" };
}

/** NaN if the text is not a duration. */
export function durationMs(text: string): number {
  const [, amount, unit = "ms"] = /^(\d{1,10}(?:\.\d+)?) *(ms|s|min|h|d)?$/.exec(text) ?? [];
  return Math.ceil(Number(amount) * (UNITS_MS[unit] ?? 1));
}

export function onOrOff(value: string): string | undefined {
  return matching(/^(on|t|true|yes|1)$/, "on")(value) ?? matching(/^(off|f|false|no|0)$/, "off")(value);
}

function matching(pattern: RegExp, stored?: string): (value: string) => string | undefined {
  return (value) => (pattern.test(value.toLowerCase()) ? (stored ?? value.toLowerCase()) : undefined);
}

function duration(value: string): string | undefined {
  const ms = durationMs(value);
  const unit = Object.entries(UNITS_MS).find(([, size]) => ms % size === 0);
  return ms === 0 ? "0" : unit && `${ms / unit[1]}${unit[0]}`;
}

function schemasOf(path: string): string[] | undefined {
  const items = path.match(/("[^"]*")+|[^\s,"]+/g) ?? [];
  const names = items.map((item) => (item[0] === '"' ? item.slice(1, -1).replaceAll('""', '"') : item.toLowerCase()));
  return path.split('"').length % 2 === 1 ? names.filter((name) => name !== "") : undefined;
}

function timeZone(value: string): string | undefined {
  // A plain number counts hours east of Greenwich. Other offsets count west, as in POSIX and the Etc zones.
  const offset = /^(?:GMT|UTC)?([-+]\d+)(:00)?$/i.exec(value)?.[1];
  const hoursWest = /^[-+]?\d+$/.test(value) ? -Number(value) : Number(offset);
  const name = Number.isNaN(hoursWest) ? value : `Etc/GMT${hoursWest < 0 ? "" : "+"}${hoursWest}`;
  // Intl also accepts offsets, with the other sign, and ambiguous abbreviations such as BST.
  if (/^[^a-z]|^(?!GMT|UCT|[CEMW]ET|[EHM]ST)..T$/i.test(name)) return undefined;
  try {
    const canonical = new Intl.DateTimeFormat("en", { timeZone: name }).resolvedOptions().timeZone;
    return canonical === "UTC" || canonical.toLowerCase() === name.toLowerCase() ? canonical : name;
  } catch {
    return undefined;
  }
}
