import type { IToken } from "chevrotain";
import type { Statement } from "../ast/ast.ts";
import { placeOf } from "./operand.ts";
import { Fault, K, keywordOf, lengthOf, quote, RootPath } from "./tokens.ts";

/*
 * `skipInName` says where a name ends, but the writer of `root.a--old` may have meant a comment. A statement is rejected
 * where that could remove or grant more than was meant. The others get a note or a hint.
 */

const ADVICE = "put a space before a comment, or put the name in backquotes";

/** The start of a comment that touches the token before it. */
const ATTACHED_COMMENT = /[^\S\0-\x7f]*(?:--|\/\*)/y;

/** True for a statement that can remove data or properties, or change who has access to them. */
function removes(tokens: readonly IToken[]): boolean {
  // A preview must read its paths as the deletion does.
  const [first, second] = tokens
    .slice(0, 4)
    .filter(({ tokenType }) => tokenType !== K.EXPLAIN && tokenType !== K.VERBOSE);
  return (
    /^(?:delete|drop|deactivate|unset|revoke|alter|grant)$/i.test(first?.image ?? "") || second?.tokenType === K.TTL
  );
}

function endOf(token: IToken): number {
  return token.startOffset + lengthOf(token);
}

export function ambiguous(token: IToken): Fault {
  return new Fault("SQL_SYNTAX", placeOf(token), `it is unclear where the name ${quote(token.image)} ends: ${ADVICE}`);
}

/** Throws if it matters where a name ends. `joined` are the names that contain what is a comment or an operator elsewhere. */
export function checkNames(
  sql: string,
  statement: Statement,
  tokens: readonly IToken[],
  joined: readonly IToken[],
): void {
  const [first] = joined;
  // A comment must not become part of a password.
  if ("password" in statement && first !== undefined)
    throw new Fault(
      "SQL_SYNTAX",
      placeOf(first),
      "put a space before a comment, or put the name or password in quotes",
    );
  if (!removes(tokens)) return;
  const where = tokens.find(({ tokenType }) => tokenType === K.WHERE)?.startOffset ?? sql.length;
  const hasSeveralPaths = tokens.filter(({ tokenType }) => tokenType === RootPath).length > 1;
  const unclear =
    // The rest of a condition, or of a list of paths, may have been commented out.
    joined.find(({ tokenType, image, startOffset }) =>
      tokenType === RootPath ? hasSeveralPaths && image.endsWith("--") : startOffset > where,
    ) ??
    // The comment may be the rest of a pattern, and hide the condition.
    tokens.find((token) => touchesComment(sql, token));
  if (unclear !== undefined) throw ambiguous(unclear);
}

function touchesComment(sql: string, token: IToken): boolean {
  ATTACHED_COMMENT.lastIndex = endOf(token);
  return ATTACHED_COMMENT.test(sql) && isUnquotedName(sql, token);
}

export function isUnquotedName(sql: string, token: IToken): boolean {
  const isName = /Path$|^Identifier$/.test(token.tokenType.name) && keywordOf(token.image) === undefined;
  return isName && !"'\"`".includes(sql.charAt(endOf(token) - 1));
}

/** Returns a note on the first name that looks as if it were followed by a comment or a space. */
export function noteOn(sql: string, joined: readonly IToken[]): string | undefined {
  for (const token of joined) {
    const node = token.image.slice(token.image.lastIndexOf(".") + 1);
    const endsLine = /^[ \t\r]*\n/.test(sql.slice(endOf(token), endOf(token) + 100));
    if (node !== node.trimEnd())
      return `the name ${quote(node)} ends with a space beyond ASCII: remove it, or put the name in backquotes`;
    if (node.endsWith("--") || (node.includes("--") && endsLine))
      return `${quote(node)} was read as one name: ${ADVICE}`;
  }
  return undefined;
}

/** Explains why a statement with this name may have failed, or found nothing. */
export function hintOn({ image }: IToken): string {
  return `${quote(image)} was read as one path: put an ordinary space before a comment, and write AND for &&`;
}
