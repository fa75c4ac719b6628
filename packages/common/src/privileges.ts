import { hexText } from "./bytes.ts";
import { RingtideError } from "./errors.ts";
import type { Random } from "./ports/index.ts";

/** The privileges that apply to a path and everything below it, in the order in which IoTDB lists them. */
export const PATH_PRIVILEGES = [
  "SET_STORAGE_GROUP",
  "INSERT_TIMESERIES",
  "UPDATE_TIMESERIES",
  "READ_TIMESERIES",
  "CREATE_TIMESERIES",
  "DELETE_TIMESERIES",
  "ALTER_TIMESERIES",
  "DELETE_STORAGE_GROUP",
  "APPLY_TEMPLATE",
] as const;

/** The privileges that apply to the whole cluster. */
export const CLUSTER_PRIVILEGES = [
  "CREATE_USER",
  "DELETE_USER",
  "MODIFY_PASSWORD",
  "LIST_USER",
  "GRANT_USER_PRIVILEGE",
  "REVOKE_USER_PRIVILEGE",
  "GRANT_USER_ROLE",
  "REVOKE_USER_ROLE",
  "CREATE_ROLE",
  "DELETE_ROLE",
  "LIST_ROLE",
  "GRANT_ROLE_PRIVILEGE",
  "REVOKE_ROLE_PRIVILEGE",
  // IoTDB scripts grant these. No Ringtide operation requires them.
  "CREATE_FUNCTION",
  "DROP_FUNCTION",
  "CREATE_TRIGGER",
  "DROP_TRIGGER",
  "START_TRIGGER",
  "STOP_TRIGGER",
  // Continuous queries need these.
  "CREATE_CONTINUOUS_QUERY",
  "DROP_CONTINUOUS_QUERY",
  "UPDATE_TEMPLATE",
  // Ringtide's own: reading cluster state and metrics, maintenance, and exports.
  "MONITOR",
  "MAINTAIN",
  "EXPORT",
] as const;

export type PathPrivilege = (typeof PATH_PRIVILEGES)[number];
export type ClusterPrivilege = (typeof CLUSTER_PRIVILEGES)[number];
export type Privilege = PathPrivilege | ClusterPrivilege;

export const PRIVILEGES: readonly Privilege[] = [...PATH_PRIVILEGES, ...CLUSTER_PRIVILEGES];

/** What IoTDB calls the privileges from release 1.3 on. */
const LATER_PRIVILEGES: ReadonlyMap<string, readonly Privilege[]> = new Map<string, Privilege[]>([
  ["READ_DATA", ["READ_TIMESERIES"]],
  ["READ_SCHEMA", ["READ_TIMESERIES"]],
  ["WRITE_DATA", ["INSERT_TIMESERIES"]],
  ["WRITE_SCHEMA", ["CREATE_TIMESERIES", "DELETE_TIMESERIES", "ALTER_TIMESERIES"]],
  ["MANAGE_DATABASE", ["SET_STORAGE_GROUP", "DELETE_STORAGE_GROUP"]],
  ["MANAGE_USER", ["CREATE_USER", "DELETE_USER", "MODIFY_PASSWORD", "LIST_USER"]],
  ["MANAGE_ROLE", ["CREATE_ROLE", "DELETE_ROLE", "LIST_ROLE", "GRANT_USER_ROLE", "REVOKE_USER_ROLE"]],
  ["USE_UDF", ["CREATE_FUNCTION", "DROP_FUNCTION"]],
  ["USE_TRIGGER", ["CREATE_TRIGGER", "DROP_TRIGGER", "START_TRIGGER", "STOP_TRIGGER"]],
  ["EXTEND_TEMPLATE", ["UPDATE_TEMPLATE"]],
  ["USE_CQ", ["CREATE_CONTINUOUS_QUERY", "DROP_CONTINUOUS_QUERY"]],
]);

const later = (...names: readonly string[]) => names.flatMap((name) => LATER_PRIVILEGES.get(name) ?? []);

/** Names for sets of privileges, and the names that IoTDB 1.0 to 1.2 used for two of them. */
const OTHER_NAMES: ReadonlyMap<string, readonly Privilege[]> = new Map<string, readonly Privilege[]>([
  ["ALL", PRIVILEGES],
  ["READ", ["READ_TIMESERIES"]],
  ["WRITE", ["INSERT_TIMESERIES", "CREATE_TIMESERIES", "DELETE_TIMESERIES", "ALTER_TIMESERIES"]],
  [
    "SYSTEM",
    [...later("MANAGE_DATABASE", "USE_UDF", "USE_TRIGGER", "USE_CQ", "EXTEND_TEMPLATE"), "MONITOR", "MAINTAIN"],
  ],
  ["SECURITY", CLUSTER_PRIVILEGES.filter((name) => /USER|ROLE|PASSWORD/.test(name))],
  ["CREATE_DATABASE", ["SET_STORAGE_GROUP"]],
  ["DELETE_DATABASE", ["DELETE_STORAGE_GROUP"]],
]);

/** All names that `privilegesNamed` knows. */
export const PRIVILEGE_NAMES: readonly string[] = [...OTHER_NAMES.keys(), ...LATER_PRIVILEGES.keys(), ...PRIVILEGES];

/** Returns the privileges that an uppercase name stands for in any IoTDB release, or undefined for an unknown name. */
export function privilegesNamed(name: string): readonly Privilege[] | undefined {
  return OTHER_NAMES.get(name) ?? LATER_PRIVILEGES.get(name) ?? (isPrivilege(name) ? [name] : undefined);
}

/** Returns the names of these privileges in IoTDB 1.3 and later. Those without an equivalent keep their own name. */
export function laterNamesOf(privileges: readonly Privilege[]): readonly string[] {
  const whole = Array.from(LATER_PRIVILEGES).filter(([, parts]) => parts.every((part) => privileges.includes(part)));
  const named = new Set(whole.flatMap(([, parts]) => parts));
  return [...whole.map(([name]) => name), ...privileges.filter((privilege) => !named.has(privilege))];
}

function isPrivilege(value: unknown): value is Privilege {
  return PRIVILEGES.some((each) => each === value);
}

export function isPathPrivilege(privilege: Privilege): privilege is PathPrivilege {
  return PATH_PRIVILEGES.some((each) => each === privilege);
}

/** The longest name of a user or role, and the longest password, in characters. */
const MAX_NAME_LENGTH = 64;
const MAX_PASSWORD_LENGTH = 256;

/** Throws ACCESS_INVALID for a name that is too long, or that could be mistaken for another one. */
export function checkAccessName(what: "user" | "role" | "token", name: string): void {
  const isFine =
    name.length >= 1 && name.length <= MAX_NAME_LENGTH && name === name.trim() && !/[\p{C}\p{Zl}\p{Zp}]/u.test(name);
  if (isFine) return;
  throw new RingtideError(
    "ACCESS_INVALID",
    `invalid ${what} name: it needs 1 to ${MAX_NAME_LENGTH} characters, without control characters or leading or trailing spaces`,
  );
}

/** Throws ACCESS_INVALID for an invalid password. The message does not contain the password. */
export function checkPassword(password: string): void {
  if (password.length >= 4 && password.length <= MAX_PASSWORD_LENGTH) return;
  throw new RingtideError("ACCESS_INVALID", `a password needs 4 to ${MAX_PASSWORD_LENGTH} characters`);
}

/** Root's password in a new cluster, as in IoTDB. It counts as no password. */
export const INITIAL_PASSWORD = "root";

/** Like `checkPassword`, for a new password of root. */
export function checkRootPassword(password: string): void {
  checkPassword(password);
  if (password !== INITIAL_PASSWORD) return;
  throw new RingtideError(
    "ACCESS_INVALID",
    "root cannot keep its initial password, which everybody knows: choose another",
  );
}

/**
 * Returns the salt of a credential, `scrypt$N$r$p$SALT$KEY`, or the whole string if it has another form. Each new
 * password gets a new salt, which is kept when the credential is upgraded to stronger parameters.
 */
export function saltOf(credential: string): string {
  return credential.split("$")[4] ?? credential;
}

/** True if both credentials stem from the same password, and it was not set again in between. */
export function isSamePassword(a: string | undefined, b: string | undefined): boolean {
  return a === b || (a !== undefined && b !== undefined && saltOf(a) === saltOf(b));
}

const TOKEN_BYTES = 32;
/** Also matches a token that has lost or gained a few characters, but no name or password that a person chose. */
const TOKEN = /rt_[0-9A-Za-z]{40,}/g;
const ONLY_TOKEN = new RegExp(`^${TOKEN.source}$`);

export function newToken(random: Random): string {
  return `rt_${hexText(random.bytes(TOKEN_BYTES))}`;
}

/** True if the text has the form of a token from CREATE TOKEN. */
export function isToken(text: string): boolean {
  return ONLY_TOKEN.test(text);
}

/** Masks everything that has the form of a token, for text that is logged, saved or shown. Positions do not move. */
export function withoutTokens(text: string): string {
  return text.replace(TOKEN, ({ length }) => "rt_".padEnd(length, "*"));
}
