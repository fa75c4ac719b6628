/*
 * The settings that exist: those of PostgreSQL 15, and the gateway's own. Most tune a server that is not there, so they
 * are only checked and stored. A value that would change results in PostgreSQL, but not here, is refused.
 */
import { VERSION } from "@ringtide/common";
import { amountText, dateStyle, onOrOff, parseAmount, schemasOf, timeZone } from "./formats.ts";
import { HIDDEN_SETTINGS, POSTGRES_SETTINGS } from "./postgres-15.ts";

/** What the gateway changes about a setting of PostgreSQL. */
interface Behavior {
  /** As SHOW prints it. */
  readonly initial: string;
  /** Replaces the check of the type. Returns the value to store, or undefined to refuse it. */
  readonly accept?: (value: string, current: string) => string | undefined;
  readonly hint?: string;
  /** The client receives a ParameterStatus message when the value changes. */
  readonly reported?: boolean;
}

/** The other fields are those of `pg_settings`. They are empty where they do not apply. */
export interface Definition extends Behavior {
  readonly name: string;
  readonly context: string;
  readonly type: string;
  readonly unit: string;
  readonly min: string;
  readonly max: string;
  readonly choices: readonly string[];
  readonly isHidden: boolean;
}

export const NO_SNAPSHOT_LEVEL = "repeatable read";
/** From the lowest priority to the highest. */
export const MESSAGE_LEVELS: readonly string[] = ["notice", "warning", "error"];

const OWN_SETTINGS = "ringtide.pushdown|user|bool|on";
const ISOLATION = {
  accept: matching(/^(read (un)?committed|repeatable read)$/),
  hint: "Transactions give no snapshot. Use READ COMMITTED.",
};
/** Connection pools ask for READ WRITE whether or not they write. */
const READ_ONLY = { initial: "on", accept: (value: string) => onOrOff(value) && "on" };
const REPORTED = { reported: true };
const LOCALE = { accept: matching(/^(c|posix|c\.utf-?8)$/, "C") };
const TIMEOUT = { accept: timeout, hint: "Use milliseconds, or a duration such as '30s'." };

const BEHAVIORS: Readonly<Record<string, Partial<Behavior>>> = {
  application_name: REPORTED,
  array_nulls: only("on"),
  client_encoding: { accept: matching(/^'?(utf[-_]?8|unicode|sql_ascii)'?$/, "UTF8"), ...REPORTED },
  client_min_messages: { accept: matching(/^(debug[1-5]?|log|info|notice|warning|error)$/) },
  DateStyle: { accept: dateStyle, ...REPORTED },
  default_transaction_isolation: ISOLATION,
  default_transaction_read_only: { ...READ_ONLY, ...REPORTED },
  default_with_oids: only("off"),
  extra_float_digits: { accept: matching(/^[123]$/) },
  idle_in_transaction_session_timeout: TIMEOUT,
  in_hot_standby: REPORTED,
  integer_datetimes: REPORTED,
  IntervalStyle: { accept: matching(/^postgres$/), ...REPORTED },
  is_superuser: REPORTED,
  jit: { initial: "off" },
  lc_monetary: LOCALE,
  lc_numeric: LOCALE,
  lc_time: LOCALE,
  lock_timeout: TIMEOUT,
  search_path: { accept: (value) => schemasOf(value) && value },
  seed: { accept: () => undefined, hint: "The results of random() cannot be repeated here." },
  server_encoding: REPORTED,
  server_version: REPORTED,
  session_authorization: REPORTED,
  standard_conforming_strings: { ...only("on"), ...REPORTED },
  statement_timeout: TIMEOUT,
  TimeZone: { initial: "UTC", accept: timeZone, hint: "Use a name such as 'Asia/Kolkata'.", ...REPORTED },
  timezone_abbreviations: { accept: matching(/^default$/, "Default") },
  transaction_isolation: ISOLATION,
  transaction_read_only: READ_ONLY,
  transform_null_equals: only("off"),
};

/** By name in lower case. */
export const DEFINITIONS: ReadonlyMap<string, Definition> = new Map(
  [...readTable(POSTGRES_SETTINGS, false), ...readTable(HIDDEN_SETTINGS, true), ...readTable(OWN_SETTINGS, false)].map(
    (definition) => [definition.name.toLowerCase(), definition],
  ),
);

/** The result of `version()`. */
export const VERSION_TEXT: string = `PostgreSQL ${DEFINITIONS.get("server_version")?.initial} (Ringtide ${VERSION})`;

/** As in PostgreSQL, an application can invent settings whose names have a dot. */
export function findDefinition(name: string): Definition | undefined {
  const key = name.toLowerCase();
  const isCustom = /^(?!ringtide\.)[\p{L}_][\p{L}\d_$]*(\.[\p{L}_][\p{L}\d_$]*)+$/u.test(key);
  return DEFINITIONS.get(key) ?? (isCustom ? readTable(`${key}|user|string`, true)[0] : undefined);
}

function readTable(table: string, isHidden: boolean): Definition[] {
  const lines = table.trim().split("\n");
  return lines.map((line) => {
    const [name = "", context = "", type = "", value = "", unit = "", min = "", max = "", choices] = line.split("|");
    const initial = unit === "" ? value : amountText(Number(value), unit);
    return {
      name,
      context,
      type,
      initial,
      unit,
      min,
      max,
      choices: choices?.split(",") ?? [],
      isHidden,
      ...BEHAVIORS[name],
    };
  });
}

function matching(pattern: RegExp, stored?: string): (value: string) => string | undefined {
  return (value) => (pattern.test(value.toLowerCase()) ? (stored ?? value.toLowerCase()) : undefined);
}

function only(allowed: "on" | "off"): Partial<Behavior> {
  return { accept: (value) => (onOrOff(value) === allowed ? allowed : undefined) };
}

/** Unlike PostgreSQL, earlier releases accept more than 24 days. */
function timeout(value: string): string | undefined {
  const ms = parseAmount(value, "ms");
  return ms === undefined || ms < 0 ? undefined : amountText(Math.ceil(ms), "ms");
}
