/* LIKE and regular expressions. */
import { call, constant, type Expression } from "../syntax/tree.ts";
import { byName, type CallSite, macro, mapArguments, type Rules, refuse, textOf, translate } from "./rules.ts";
import { typeOf } from "./types.ts";

export const PATTERN_RULES: Rules = byName({
  "~~ !~~ ~~* !~~*": addDefaultEscape,
  regexp_full_match: () => refuse("SIMILAR TO", "Use LIKE or ~."),
  substring: extractMatch,
  "regexp_matches regexp_replace regexp_split_to_array regexp_split_to_table": translatePattern,
});

const ESCAPE_OR_SET = /\\.|\[\^?\]?(\[:\w+:\]|\\.|[^\]])*\]?/g;
const CAPTURING_GROUP = /\((?!\?)/;
const SHORTER_ALTERNATIVE_FIRST = /(?:^|[(:|])([^(|)]+)\|(?:[^()]*\|)?\1/;
const CLASSES = byName({ w: "\\pL\\pN_", alnum: "\\pL\\pN", alpha: "\\pL", upper: "\\p{Lu}", lower: "\\p{Ll}" });

function addDefaultEscape({ node, name, operands: [text, pattern] }: CallSite): Expression {
  if (textOf(pattern)?.includes("\\") === false) return node;
  const like = name.endsWith("*") ? "ilike_escape" : "like_escape";
  return call(name.startsWith("!") ? `not_${like}` : like, text, pattern, constant("\\"));
}

function extractMatch({ node, notices, operands: [text, pattern, length] }: CallSite): Expression {
  const isPattern = typeOf(pattern) === "text" || pattern?.class === "PARAMETER";
  if (node.function_name !== "substring" || length || !isPattern) return node;
  checkAlternatives(pattern, notices);
  const group = CAPTURING_GROUP.test(structureOf(pattern)) ? 1 : 0;
  return macro("_match", text, translate(pattern, "a regular expression", toRe2), constant(group));
}

function translatePattern({ node, name, notices, operands }: CallSite): Expression {
  const [, pattern] = operands;
  const flags = textOf(operands[name === "regexp_replace" ? 3 : 2] ?? constant(""));
  if (flags === undefined || /[^gic]/.test(flags)) refuse("a regular expression flag other than g, i or c");
  if (name !== "regexp_matches") checkAlternatives(pattern, notices);
  const repeats = flags.includes("g") || name.startsWith("regexp_split");
  if (repeats && matchesEmpty(pattern)) refuse(`${name} with a pattern that matches ''`, "Use + instead of *.");
  return mapArguments(node, (item) => (item === pattern ? translate(item, "a regular expression", toRe2) : item));
}

/** The pattern without its options, and with a dot for each escape or set. */
function structureOf(pattern: Expression): string {
  return (textOf(pattern) ?? "").replace(/^\(\?\w+\)/, "").replace(ESCAPE_OR_SET, ".");
}

function matchesEmpty(pattern: Expression): boolean {
  try {
    return Boolean(textOf(pattern)) && new RegExp(structureOf(pattern)).test("");
  } catch {
    return refuse(`the regular expression '${textOf(pattern)}'`, "Check its parentheses and quantifiers.");
  }
}

/** PostgreSQL takes the longest alternative that matches, and DuckDB the first. Only plain words can be checked. */
function checkAlternatives(pattern: Expression, notices: Set<string>): void {
  const shorter = SHORTER_ALTERNATIVE_FIRST.exec(textOf(pattern) ?? "")?.[1];
  if (shorter) refuse(`the alternative "${shorter}" before one that starts with it`, "Put the longer one first.");
  const structure = structureOf(pattern);
  if (structure.includes("|") && /[.*+?{]/.test(structure))
    notices.add("a regular expression takes the first alternative that matches; PostgreSQL takes the longest");
}

/** In DuckDB, character classes are limited to ASCII, `.` does not match a newline, and `\b` is a word boundary. */
function toRe2(pattern: string): string {
  const translated = pattern.replace(ESCAPE_OR_SET, (part) => {
    if (/^\\b$/i.test(part)) refuse(`${part} in a regular expression`);
    const set = part.replace(/^\\w$/, "[\\w]").replace(/^\\W$/, "[^\\w]");
    return set.replace(/\\(.)|\[:([a-z]{5}):\]/g, (item, letter, name) => CLASSES.get(letter ?? name) ?? item);
  });
  return `(?s)${translated}`;
}
