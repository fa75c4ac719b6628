import { isNode, MAX_PATH_LENGTH, nameOfNode, quotedNode } from "@ringtide/common";
import type { Syntax } from "../syntax.ts";

/*
 * Converts between IoTDB's quoting of names (backquotes) and Ringtide's (double quotes). Both spell the same names,
 * because the quotes are not part of a name.
 */

/**
 * The keywords of Ringtide 0.2. That release stored such a name with quotes if it was written in backquotes, and
 * without quotes otherwise. Clusters that it formed must keep this behavior.
 */
const QUOTED_KEYWORDS = new Set(
  (
    "SELECT FROM WHERE AND OR NOT IN IS AS BETWEEN LIKE REGEXP INTO VALUES NULL TRUE FALSE NAN CREATE SET STORAGE " +
    "GROUP DATABASE DATABASES TO DELETE DROP TIMESERIES WITH DATATYPE ENCODING COMPRESSION COMPRESSOR INSERT TIME " +
    "TIMESTAMP NOW ALIGNED LAST BY LEVEL DEVICE FILL PREVIOUS PREVIOUSUNTILLAST LINEAR ALL ALIGN ORDER ASC DESC LIMIT " +
    "OFFSET SLIMIT SOFFSET DISABLE WITHOUT SHOW DEVICES CHILD PATHS NODES VERSION DATANODES COUNT FLUSH TTL UNSET ON " +
    "FULL MERGE CLEAR CACHE KILL QUERY PROCESSLIST BOOLEAN INT32 INT64 FLOAT DOUBLE TEXT"
  ).split(" "),
);

/** Converts a path with backquotes to Ringtide's form. Inside double quotes, a backquote is an ordinary character. */
export function ownPath(path: string, quotesKeywords = false): string {
  if (!path.includes("`")) return path;
  return path.replaceAll(/"(?:[^"]|"")+"|`((?:[^`]|``)+)`/g, (node, quoted: string | undefined) => {
    if (quoted === undefined) return node;
    const name = quoted.replaceAll("``", "`");
    const isBare =
      isNode(name) && !name.startsWith('"') && !(quotesKeywords && QUOTED_KEYWORDS.has(name.toUpperCase()));
    return isBare ? name : quotedNode(name);
  });
}

const IN_DOUBLE_QUOTES = String.raw`"(?:[^"\\]|\\.|"")+"`;
export const IN_SINGLE_QUOTES = String.raw`'(?:[^'\\\n]|\\.)+'`;
const IN_QUOTES = `${IN_DOUBLE_QUOTES}|${IN_SINGLE_QUOTES}`;
/**
 * Matches a quoted name, optionally inside backquotes. It skips any other backquoted name, and everything after an
 * unterminated quote, where matching would take quadratic time.
 */
const QUOTED_NAMES = new RegExp(`\`(${IN_QUOTES})\`(?!\`)|(${IN_QUOTES})|\`(?:[^\`]|\`\`)+\`|["'][^]*`, "g");

/** Converts a path from IoTDB 0.13's quoting (`namesKeepQuotes`) to Ringtide's, for `ownPath`. */
export function withOwnQuotes(path: string): string {
  // A longer path is rejected anyway.
  if (path.length > 2 * MAX_PATH_LENGTH) return path;
  return path.replaceAll(QUOTED_NAMES, (other, enclosed: string | undefined, bare: string | undefined) => {
    const name = enclosed ?? bare;
    if (name === undefined) return other;
    if (name.startsWith("'")) return quotedNode(name);
    return name.replaceAll(/\\(.)/g, (pair, char) => (char === '"' ? '""' : "\\n".includes(char) ? pair : `\\${pair}`));
  });
}

/** Maps each double-quoted node to its spelling in the statement. Only for a syntax with `namesKeepQuotes`. */
export function spellingsIn(sql: string): ReadonlyMap<string, string> {
  const quoted = Array.from(sql.matchAll(/"(?:[^"\\]+|\\.?)*"?|'(?:[^'\\]+|\\.?)*'?/g), ([text]) => text);
  return new Map(quoted.filter((text) => text.startsWith('"')).map((text) => [withOwnQuotes(text), text]));
}

const NODE = String.raw`(?:"(?:[^"]|"")+"|[\w\-:@#$%&+/\u0080-\uffff]+)`;
const NODES = new RegExp(NODE, "gu");
const SINGLE_QUOTED_NAME = new RegExp(`^${IN_SINGLE_QUOTES}$`);
/** Matches names that need no backquotes in any syntax. */
const IDENTIFIER = /^(?!\d+(?:e\d+)?$)[\w\u2e80-\u9fff]+$/i;
/** Matches the parts of a column name: parameters, strings, functions and paths. The last two may follow a minus. */
const PARTS = new RegExp(String.raw`"[^"]*"="[^"]*"|'[^']*'|-?\w+(?=\()|(-(?=root\.))?(${NODE}(?:\.${NODE})*)`, "gu");
/** Matches numbers and operators, which look like paths in the name of a computed column. */
const CONSTANT_OR_SIGN = /^(?:-?\d+(?:\.\d*)?(?:e[-+]?\d+)?|[-+/%&])$/i;

/**
 * Rewrites a path, or the paths in a column name such as `count(root.a."b c") + 1`, in the given syntax. `spellings`
 * comes from `spellingsIn`, because clients look up a column by the name that they wrote.
 */
export function spelledName(name: string, syntax: Syntax, spellings?: ReadonlyMap<string, string>): string {
  if (!syntax.hasBackQuotes || !(syntax.quotesSigns || name.includes('"'))) return name;
  const isComputed = /[ ,]/.test(name);
  return name.replaceAll(PARTS, (part, minus: string | undefined, path: string | undefined) => {
    if (path === undefined || (isComputed && CONSTANT_OR_SIGN.test(path))) return part;
    return `${minus ?? ""}${path.replaceAll(NODES, (node) => spellings?.get(node) ?? spelledNode(node, syntax))}`;
  });
}

function spelledNode(node: string, { quotesSigns, namesKeepQuotes }: Syntax): string {
  if (!node.startsWith('"') && (!quotesSigns || IDENTIFIER.test(node))) return node;
  const name = nameOfNode(node);
  if (namesKeepQuotes && SINGLE_QUOTED_NAME.test(name)) return name;
  // In that syntax, backquotes cannot hold these names, or would spell a different name.
  if (namesKeepQuotes && (name.includes(".") || isNode(name) || /(?<!\\)"/.test(name)))
    return `"${node.slice(1, -1).replaceAll('""', '\\"')}"`;
  return `\`${name.replaceAll("`", "``")}\``;
}
