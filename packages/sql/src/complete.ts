import { PRIVILEGE_NAMES, RingtideError, SqlScanner, skipBlank, trimSql } from "@ringtide/common";
import { type IToken, tokenMatcher } from "chevrotain";
import type { Completion } from "./ast/ast.ts";
import { CALLED } from "./catalogue/functions.ts";
import { candidatesAfter, contextualKeywordOf } from "./grammar/expected.ts";
import { scan } from "./grammar/scan.ts";
import { Fault, isOfferedKeyword, SingleValue, Word } from "./grammar/tokens.ts";
import { parse } from "./parse.ts";

/**
 * Splits text at the semicolons outside strings, quoted names and comments. `statements` have no semicolon and are
 * never empty. `rest` is the text after the last semicolon, or "" if that is only whitespace and complete comments.
 */
export function splitStatements(text: string): { readonly statements: string[]; readonly rest: string } {
  const { statements, rest } = findStatements(text);
  return { statements: statements.map((statement) => statement.text), rest };
}

/** Like `splitStatements`, but also returns the offset of each statement. */
export function findStatements(text: string): {
  readonly statements: { readonly text: string; readonly offset: number }[];
  readonly rest: string;
} {
  const statements: { readonly text: string; readonly offset: number }[] = [];
  let start: number | undefined;
  /** Set if a name of the statement has dashes on the line that ends at `lineEnd`: what they look like. */
  let dashes: "name" | "comment" | undefined;
  let lineEnd = -1;
  for (const scanner = new SqlScanner(text, { isScript: true }); scanner.next(); ) {
    if (scanner.start > lineEnd) dashes = undefined;
    if (scanner.kind === "word" && scanner.text.includes("--")) {
      if (scanner.start > lineEnd) lineEnd = endOfLine(text, scanner.start);
      dashes =
        (scanner.text.endsWith("--") && text.charAt(scanner.end) !== ";") || dashes === "comment" ? "comment" : "name";
    }
    if (text.charAt(scanner.start) !== ";") start ??= scanner.start;
    else if (start !== undefined) {
      // In `root.a-- not now; DROP DATABASE root.b`, the second statement must not run. The parser rejects the two together.
      if (dashes !== undefined && skipBlank(text, scanner.end) < lineEnd) {
        if (dashes === "name" && hasSyntaxError(text.slice(start, scanner.start))) dashes = "comment";
        if (dashes === "comment") continue;
      }
      statements.push({ text: trimSql(text.slice(start, scanner.start)), offset: start });
      start = undefined;
      dashes = undefined;
    }
  }
  return { statements, rest: text.slice(start ?? text.length) };
}

function endOfLine(text: string, from: number): number {
  const end = text.indexOf("\n", from);
  return end < 0 ? text.length : end;
}

function hasSyntaxError(statement: string): boolean {
  try {
    parse(statement, { precision: "ns", zone: "Z" });
    return false;
  } catch (error) {
    if (error instanceof RingtideError) return error.code === "SQL_SYNTAX" || error.code === "PATH_INVALID";
    throw error;
  }
}

const NOTHING: Completion = { keywords: [], path: false };
const PATH_RULES = new Set(["pathFromRoot", "column"]);
/** Longer text gets no suggestions: completion is for typed lines, not for scripts. */
const MAX_LENGTH = 10_000;

/**
 * Suggests what can follow the text before the cursor. If the cursor touches a word, the suggestions are the keywords
 * that start with that word, and replace it. Functions are included, with their opening parenthesis. Never throws.
 */
export function complete(text: string): Completion {
  if (text.length > MAX_LENGTH) return NOTHING;
  const { rest } = splitStatements(text);
  const tokens = scanned(rest);
  if (tokens === undefined) return NOTHING;
  const last = tokens.at(-1);
  const isTouched = last?.endOffset === rest.length - 1;
  const isUnfinished = last !== undefined && isTouched && (tokenMatcher(last, Word) || isPath(last));
  const typed = isUnfinished ? last.image.toUpperCase() : "";
  const candidates = candidatesAfter(isUnfinished ? tokens.slice(0, -1) : tokens);
  const words = new Set<string>();
  let path = false;
  for (const { type, rules } of candidates) {
    const rule = rules.at(-1) ?? "";
    if (rule === "tagOperand" && !rules.some((one) => one === "conditionWithTags" || one === "selectItem")) continue;
    // A user may be named root, which is not a path in that position.
    if (PATH_RULES.has(rule) || (type.name === "RootPath" && rule !== "accessName")) path = true;
    if (type === SingleValue && rule !== "parameter") {
      path = true;
      words.add("TIME").add("today(");
      if (rules.includes("alertCondition")) words.add("SILENT(");
      for (const name of CALLED) words.add(`${name}(`);
    }
    const contextual = contextualKeywordOf({ type, rules });
    if (contextual !== undefined) words.add(contextual);
    if (rule === "privilege" && type === Word) for (const name of PRIVILEGE_NAMES) words.add(name);
    if (isOfferedKeyword(type.name) && rule !== "grantOption") words.add(type.name);
  }
  const keywords = [...words].filter((word) => word.toUpperCase().startsWith(typed));
  return { keywords: keywords.toSorted(), path };
}

function isPath(token: IToken): boolean {
  return token.tokenType.name.endsWith("Path");
}

/** Returns undefined if the text cannot be tokenized, for example because a string or comment is unterminated. */
function scanned(text: string): IToken[] | undefined {
  try {
    return scan(text, {}).tokens;
  } catch (error) {
    if (error instanceof Fault) return undefined;
    throw error;
  }
}
