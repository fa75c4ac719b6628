/** Converts `key=value` pairs and CSV to objects whose values are text. */
import { RingtideError } from "@ringtide/common";
import { MAX_NAMES } from "./message.ts";
import { type JsonObject, NO_VALUE } from "./values.ts";

/** Matches a key with its separator. Text in quotes is matched too, so that no key is found within it. */
const KEY = /"[^"]*"|(?:^|[\s,;&|])([^\s,;&|="]+)=/g;

/** Reads `temp=21.5 hum=40`. Returns undefined unless the text begins with a key, and all keys differ. */
export function parsePairs(text: string): JsonObject | undefined {
  const keys = Array.from(text.matchAll(KEY)).filter((match) => match[1] !== undefined);
  if (keys[0]?.index !== 0) return undefined;
  const pairs = new Map<string, string | symbol>();
  for (const [i, match] of keys.entries()) {
    let end = keys[i + 1]?.index ?? text.length;
    while (/[\s,;&|]/.test(text.charAt(end - 1))) end--;
    pairs.set(match[1] as string, fieldOf(text.slice(match.index + match[0].length, end)));
  }
  return pairs.size === keys.length ? Object.fromEntries(pairs) : undefined;
}

/** In this order, because a sender that separates with semicolons may write 21,5 for 21.5. */
const SEPARATORS = ["\t", ";", "|", ",", " "] as const;

/** Reads one line of CSV. Returns undefined for a line that is empty, or has the names of the columns. */
export function parseCsvLine(line: string, columns: readonly string[]): JsonObject | undefined {
  if (line.trim() === "") return undefined;
  const unquoted = line.replaceAll(/"[^"]*"/g, "");
  const separator = SEPARATORS.find((one) => columns.length > 1 && unquoted.includes(one)) ?? "\n";
  const fields = splitOutsideQuotes(line, separator)
    .filter((field) => separator !== " " || field !== "")
    .map(fieldOf);
  if (fields.length === columns.length + 1 && typeof fields.at(-1) === "symbol") fields.pop();
  if (fields.length !== columns.length)
    throw new RingtideError(
      "TABLET_SHAPE",
      `a line has ${fields.length} values, but the rule has ${columns.length} columns: name each one in columns=`,
    );
  if (fields.every((field, i) => field === columns[i])) return undefined;
  const values = separator === ";" ? fields.map(withDecimalPoint) : fields;
  return Object.fromEntries(columns.map((name, i) => [name, values[i]]));
}

function splitOutsideQuotes(line: string, separator: string): readonly string[] {
  const fields: string[] = [];
  let start = 0;
  let isQuoted = false;
  for (let at = 0; at < line.length && fields.length < MAX_NAMES; at++) {
    if (line[at] === '"') isQuoted = !isQuoted;
    if (line[at] !== separator || isQuoted) continue;
    fields.push(line.slice(start, at));
    start = at + 1;
  }
  return [...fields, line.slice(start)];
}

function withDecimalPoint(field: string | symbol): string | symbol {
  return typeof field === "string" ? field.replace(/^([+-]?\d+),(\d+)$/, "$1.$2") : field;
}

/** See `placeholderText` for the symbol. */
function fieldOf(given: string): string | symbol {
  const text = given.trim();
  if (NO_VALUE.test(text)) return Symbol(text);
  return /^".*"$/s.test(text) ? text.slice(1, -1).replaceAll('""', '"') : text;
}
