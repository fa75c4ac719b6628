import { isNode, MAX_PATH_LENGTH, nameOfNode, quotedNode } from "@ringtide/common";
import type { Syntax } from "./syntax.ts";

/*
 * Names of IoTDB stand in back quotes where ours stand in double quotes. Both spell the same names: the quotes are none
 * of them.
 */

/**
 * The keywords of release 0.2. It stored such names with quotes when they stood in back quotes, and without when they did
 * not. In the clusters that it formed, that has to stay.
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

/** A path in another syntax, as our paths have it. Between double quotes, a back quote is a character like others. */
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
/** A name in quotes, with or without back quotes around it; or another name in back quotes, which is skipped. */
const QUOTED_NAMES = new RegExp(`\`(${IN_QUOTES})\`(?!\`)|(${IN_QUOTES})|\`(?:[^\`]|\`\`)+\``, "g");

/** Respells the names in quotes of a syntax with `namesKeepQuotes`, so that `ownPath` can read the path. */
export function withOwnQuotes(path: string): string {
  // A longer path is refused anyway, and quotes that are not closed take quadratic time.
  if (path.length > 2 * MAX_PATH_LENGTH) return path;
  return path.replaceAll(QUOTED_NAMES, (other, enclosed: string | undefined, bare: string | undefined) => {
    const name = enclosed ?? bare;
    if (name === undefined) return other;
    if (name.startsWith("'")) return quotedNode(name);
    return name.replaceAll(/\\(.)/g, (pair, char) => (char === '"' ? '""' : "\\n".includes(char) ? pair : `\\${pair}`));
  });
}

/** How a statement has spelled its names in double quotes, by our nodes. Only for a syntax with `namesKeepQuotes`. */
export function spellingsIn(sql: string): ReadonlyMap<string, string> {
  const quoted = Array.from(sql.matchAll(/"(?:[^"\\]+|\\.?)*"?|'(?:[^'\\]+|\\.?)*'?/g), ([text]) => text);
  return new Map(quoted.filter((text) => text.startsWith('"')).map((text) => [withOwnQuotes(text), text]));
}

const NODE = String.raw`(?:"(?:[^"]|"")+"|[\w\-:@#$%&+/\u0080-\uffff]+)`;
const NODES = new RegExp(NODE, "gu");
const SINGLE_QUOTED_NAME = new RegExp(`^${IN_SINGLE_QUOTES}$`);
/** Names that need no back quotes, whatever the syntax. */
const IDENTIFIER = /^(?!\d+(?:e\d+)?$)[\w\u2e80-\u9fff]+$/i;
/**
 * What the name of a column is made of: parameters and texts, functions, and paths. A minus may stand in front of the last
 * two.
 */
const PARTS = new RegExp(String.raw`"[^"]*"="[^"]*"|'[^']*'|-?\w+(?=\()|(-(?=root\.))?(${NODE}(?:\.${NODE})*)`, "gu");
/** What is no path beside an operator or behind a comma. */
const CONSTANT_OR_SIGN = /^(?:-?\d+(?:\.\d*)?(?:e[-+]?\d+)?|[-+/%&])$/i;

/**
 * A path, or the name of a column such as `count(root.a."b c") + 1`, with its paths as they are written in the syntax.
 * `spellings` are those of `spellingsIn`: clients look for a column under the name that they wrote.
 */
export function spelledName(name: string, syntax: Syntax, spellings?: ReadonlyMap<string, string>): string {
  if (!syntax.hasBackQuotes) return name;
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
  // There, back quotes cannot hold these names, or would spell another one.
  if (namesKeepQuotes && (name.includes(".") || isNode(name) || /(?<!\\)"/.test(name)))
    return `"${node.slice(1, -1).replaceAll('""', '\\"')}"`;
  return `\`${name.replaceAll("`", "``")}\``;
}
