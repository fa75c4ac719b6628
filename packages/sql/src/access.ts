import {
  checkAccessName,
  checkPassword,
  editDistance,
  isNode,
  isWildcard,
  PATH_PRIVILEGES,
  PathPattern,
  PRIVILEGE_NAMES,
  type Privilege,
  privilegesNamed,
} from "@ringtide/common";
import type { IToken } from "chevrotain";
import type { Grantee } from "./ast.ts";
import { patternOf, placeOf, unquote } from "./operand.ts";
import { DoubleQuoted, Fault, locate, quote, SingleQuoted } from "./tokens.ts";

function isText({ tokenType }: IToken): boolean {
  return tokenType === SingleQuoted || tokenType === DoubleQuoted;
}

/**
 * The name of a user or role that may exist: any text, or a word. Signs can be typed as one character or as two: both are
 * the same name.
 */
export function nameOf(token: IToken): string {
  if (typeof token.payload === "string") return token.payload.normalize("NFC");
  if (isText(token)) return unquote(token).normalize("NFC");
  if (isNode(token.image)) return token.image.normalize("NFC");
  throw new Fault("SQL_SYNTAX", placeOf(token), `the name ${quote(token.image)} has to stand in quotes`);
}

/** The name of a user or role that is to be created. */
export function newNameOf(what: Grantee, token: IToken): string {
  const name = nameOf(token);
  locate(placeOf(token), () => checkAccessName(what, name));
  return name;
}

export function newPasswordOf(token: IToken): string {
  const password = unquote(token);
  locate(placeOf(token), () => checkPassword(password));
  return password;
}

/** The privileges that words or texts stand for, each once. `paths` are those behind ON. */
export function privilegesIn(tokens: readonly IToken[], paths: readonly string[]): readonly Privilege[] {
  const names = tokens.map(nameOfPrivilege);
  const wide = tokens[names.findIndex((name) => name === "SYSTEM" || name === "SECURITY")];
  if (wide !== undefined && paths.some((path) => path !== "root"))
    throw new Fault(
      "ACCESS_INVALID",
      placeOf(wide),
      `${nameOfPrivilege(wide)} holds for the whole cluster: say ON root.**`,
    );
  const alone = names.includes("READ_DATA") || names.includes("READ") ? -1 : names.indexOf("READ_SCHEMA");
  const schema = tokens[alone];
  if (schema !== undefined)
    throw new Fault(
      "UNSUPPORTED",
      placeOf(schema),
      "READ_SCHEMA alone is not supported: who may see series may read them, so name READ",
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
    throw new Fault(
      "UNSUPPORTED",
      placeOf(token),
      `${name} is not supported: there is nothing that needs it, so leave it out`,
    );
  const nearest = nearestPrivileges(name);
  const hint =
    nearest.length > 0
      ? `did you mean ${nearest.join(" or ")}?`
      : `known are ALL, READ, WRITE, ${PATH_PRIVILEGES.join(", ")} and those for the whole cluster`;
  throw new Fault("ACCESS_INVALID", placeOf(token), `unknown privilege ${quote(name)}: ${hint}`, PRIVILEGE_NAMES);
}

/** Up to three privileges whose names are nearly the same, or contain the name as one of their words. */
function nearestPrivileges(name: string): string[] {
  const near = PRIVILEGE_NAMES.map((privilege) => ({ privilege, distance: editDistance(name, privilege) }));
  return near
    .filter(({ privilege, distance }) => distance <= 3 || privilege.split("_").includes(name))
    .toSorted((a, b) => a.distance - b.distance)
    .slice(0, 3)
    .map(({ privilege }) => privilege);
}

/**
 * The path for which a privilege holds, with everything below it. So `root.ln`, `root.ln.*` and `root.ln.**` mean the
 * same.
 */
export function privilegePathOf(token: IToken): string {
  const path = patternOf(token).text.replace(/\.\*\*?$/, "");
  let offset = token.startOffset;
  for (const node of new PathPattern(path).nodes) {
    if (isWildcard(node)) {
      const message = "a privilege holds for a path and everything below it: a wildcard can only be its end, .* or .**";
      throw new Fault("PATH_INVALID", { offset, length: node.length }, message);
    }
    offset += node.length + 1;
  }
  return path;
}
