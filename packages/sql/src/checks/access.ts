import {
  checkAccessName,
  checkPassword,
  editDistance,
  isNode,
  isToken,
  isWildcard,
  PATH_PRIVILEGES,
  PathPattern,
  PRIVILEGE_NAMES,
  type Privilege,
  privilegesNamed,
} from "@ringtide/common";
import type { IToken } from "chevrotain";
import type { Grantee } from "../ast/ast.ts";
import { patternOf, placeOf, unquote } from "../grammar/operand.ts";
import { Fault, isText, locate, quote, refuse } from "../grammar/tokens.ts";
import { OWN_SYNTAX } from "../syntax.ts";
import { parseDuration } from "../time/times.ts";

const MAX_LIFETIME_MS = 100n * 365n * 86_400_000n;

/**
 * Returns the name of a user or role, from a string or a word. It is normalized, so that composed and decomposed forms
 * of a character give the same name.
 */
export function nameOf(token: IToken): string {
  if (typeof token.payload === "string") return token.payload.normalize("NFC");
  if (isText(token)) return unquote(token).normalize("NFC");
  if (isNode(token.image)) return token.image.normalize("NFC");
  throw new Fault("SQL_SYNTAX", placeOf(token), `the name ${quote(token.image)} must be quoted`);
}

/** Like `nameOf`, but also checks that the name is valid for a new user, role or token. */
export function newNameOf(what: Grantee | "token", token: IToken): string {
  const name = nameOf(token);
  locate(placeOf(token), () => checkAccessName(what, name));
  return name;
}

/** Like `nameOf`, where somebody may paste the value of a token. Errors about an unknown name would repeat it. */
export function nameBesideToken(token: IToken): string {
  const name = nameOf(token);
  if (isToken(name)) refuse(placeOf(token), "this is the value of a token: give a name, as SHOW TOKENS lists it");
  return name;
}

/** Reads the duration after EXPIRES. A year has 365 days. */
export function lifetimeMsOf(token: IToken): number {
  const place = placeOf(token);
  const syntax = { ...OWN_SYNTAX, yearsHaveDays: true };
  const { months, ticks } = locate(place, () => parseDuration(token.image, { precision: "ns", syntax }));
  if (months > 0) refuse(place, "months differ in length: write the lifetime in days, such as 90d");
  const lifetimeMs = ticks / 1_000_000n;
  if (lifetimeMs < 1000n || lifetimeMs > MAX_LIFETIME_MS) refuse(place, "a token expires after 1s to 100y, or NEVER");
  return Number(lifetimeMs);
}

export function newPasswordOf(token: IToken): string {
  const password = unquote(token);
  locate(placeOf(token), () => checkPassword(password));
  return password;
}

/** Resolves privilege names to a list without duplicates. `paths` are those after ON. */
export function privilegesIn(tokens: readonly IToken[], paths: readonly string[]): readonly Privilege[] {
  const names = tokens.map(nameOfPrivilege);
  const wide = tokens[names.findIndex((name) => name === "SYSTEM" || name === "SECURITY")];
  if (wide !== undefined && paths.some((path) => path !== "root"))
    throw new Fault(
      "ACCESS_INVALID",
      placeOf(wide),
      `${nameOfPrivilege(wide)} applies to the whole cluster: use ON root.**`,
    );
  const alone = names.includes("READ_DATA") || names.includes("READ") ? -1 : names.indexOf("READ_SCHEMA");
  const schema = tokens[alone];
  if (schema !== undefined)
    throw new Fault(
      "UNSUPPORTED",
      placeOf(schema),
      "READ_SCHEMA alone is not supported: listing and reading series need the same privilege, so use READ",
    );
  return [...new Set(tokens.flatMap(privilegesOf))];
}

function nameOfPrivilege(token: IToken): string {
  return (isText(token) ? unquote(token) : token.image).toUpperCase();
}

function privilegesOf(token: IToken): readonly Privilege[] {
  const name = nameOfPrivilege(token);
  const privileges = privilegesNamed(name);
  if (privileges !== undefined) return privileges;
  if (
    /^(?:(?:USE|CREATE|DROP|START|STOP|SHOW|ALTER|RENAME)_(?:PIPE(?:S|PLUGINS?)?|MODEL|VIEW)|READ_TEMPLATE(?:_APPLICATION)?|AUDIT)$/.test(
      name,
    )
  )
    throw new Fault("UNSUPPORTED", placeOf(token), `${name} is not supported: no operation needs it, so omit it`);
  const nearest = nearestPrivileges(name);
  const hint =
    nearest.length > 0
      ? `did you mean ${nearest.join(" or ")}?`
      : `use ALL, READ, WRITE, ${PATH_PRIVILEGES.join(", ")} or a cluster-wide privilege`;
  throw new Fault("ACCESS_INVALID", placeOf(token), `unknown privilege ${quote(name)}: ${hint}`, PRIVILEGE_NAMES);
}

/** Suggests up to three privileges whose names are similar to `name` or contain it as a word. */
function nearestPrivileges(name: string): string[] {
  const near = PRIVILEGE_NAMES.map((privilege) => ({ privilege, distance: editDistance(name, privilege) }));
  return near
    .filter(({ privilege, distance }) => distance <= 3 || privilege.split("_").includes(name))
    .toSorted((a, b) => a.distance - b.distance)
    .slice(0, 3)
    .map(({ privilege }) => privilege);
}

/**
 * Returns the path of a privilege. It covers the subtree, so `root.ln`, `root.ln.*` and `root.ln.**` are equivalent.
 */
export function privilegePathOf(token: IToken): string {
  const path = patternOf(token).text.replace(/\.\*\*?$/, "");
  let offset = token.startOffset;
  for (const node of new PathPattern(path).nodes) {
    if (isWildcard(node)) {
      const message = "a privilege covers a path and everything below it: only a final .* or .** is allowed";
      throw new Fault("PATH_INVALID", { offset, length: node.length }, message);
    }
    offset += node.length + 1;
  }
  return path;
}
