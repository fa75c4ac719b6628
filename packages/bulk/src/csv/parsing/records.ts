import { withoutApostrophes } from "./apostrophes.ts";
import { type TextFile, textOf, unreadable } from "./text-file.ts";

/** `doubled` is RFC 4180. `backslash` is IoTDB's tool, which writes `\,` `\"` `\n` `\\` and may leave quotes bare. */
export type Quotes = "doubled" | "backslash";

export interface Dialect {
  /** A space stands for any number of spaces and tabs. */
  readonly separator: string;
  /** A line feed includes a preceding carriage return. */
  readonly newline: "\n" | "\r";
  readonly quotes: Quotes;
}

/** A row of the file, which may span several lines. */
export interface CsvRecord {
  /** The number of its first line, starting at 1. */
  readonly line: number;
  readonly text: string;
  /** Empty if the quoting is invalid. */
  readonly fields: readonly string[];
  /** Whether each field is quoted. Undefined if none is. */
  readonly quoted: readonly boolean[] | undefined;
}

/** In characters. Larger than any write that a cluster accepts. */
const LONGEST_RECORD = 32 * 1024 * 1024;
const ESCAPED: Readonly<Record<string, string>> = { n: "\n", r: "\r" };

interface Split {
  readonly fields: readonly string[];
  readonly quoted: readonly boolean[] | undefined;
  /** The offset at which the record's last line ends. */
  readonly end: number;
}

/** Yields a file's records in batches. Invalid quoting affects one line, and parsing resumes on the next. */
export async function* recordsOf(
  file: TextFile,
  dialect: Dialect,
  passed?: (bytes: number) => void,
): AsyncGenerator<readonly CsvRecord[]> {
  const splitter = new Splitter(dialect);
  let rest = "";
  let triedLength = 0;
  for await (const piece of withoutApostrophes(textOf(file, passed))) {
    rest += piece;
    // Wait until a long record has doubled in size, instead of reparsing it for every piece.
    if (rest.length < 2 * triedLength) continue;
    const { records, end } = splitter.split(rest, false);
    rest = rest.slice(end);
    triedLength = rest.length;
    if (rest.length > LONGEST_RECORD) throw unreadable(file.path, `line ${splitter.line} is too long: is it CSV?`);
    yield records;
  }
  yield splitter.split(`${rest}${dialect.newline}`, true).records;
}

export function isBlank({ text, fields }: CsvRecord): boolean {
  return fields.length === 0 ? text === "" : fields.every((field) => field.trim() === "" || field === "\x1a");
}

class Splitter {
  readonly #dialect: Dialect;
  line = 1;

  constructor(dialect: Dialect) {
    this.#dialect = dialect;
  }

  /** Returns the complete records in the text, and the offset after them. */
  split(text: string, isLast: boolean): { readonly records: readonly CsvRecord[]; readonly end: number } {
    const { separator, newline, quotes } = this.#dialect;
    const records: CsvRecord[] = [];
    let at = 0;
    for (let end = text.indexOf(newline); end >= 0; end = text.indexOf(newline, at)) {
      let own = withoutReturn(text.slice(at, end));
      let split: Omit<Split, "end"> | undefined;
      const line = this.line;
      if (separator === " ") split = splitSpaced(own);
      else if (quotes === "backslash") split = splitEscaped(own, separator);
      else if (!own.includes('"')) split = { fields: own.split(separator), quoted: undefined };
      else {
        const found = splitQuoted(text, at, end, this.#dialect);
        if (found === "open" && !isLast && text.length - at <= LONGEST_RECORD) break;
        if (typeof found === "object") split = found;
        if (typeof found === "object" && found.end > end) {
          end = found.end;
          own = withoutReturn(text.slice(at, end));
          this.line += own.split(newline).length - 1;
        }
      }
      records.push({ line, text: own, fields: split?.fields ?? [], quoted: split?.quoted });
      this.line++;
      at = end + 1;
    }
    return { records, end: at };
  }
}

function withoutReturn(line: string): string {
  return line.endsWith("\r") ? line.slice(0, -1) : line;
}

function splitSpaced(line: string): Omit<Split, "end"> {
  const words = line.match(/"(?:[^"]|"")*"(?!\S)|\S+/g) ?? [""];
  const quoted = words.map((word) => word.length > 1 && word.startsWith('"') && word.endsWith('"'));
  return { fields: words.map((word, at) => (quoted[at] ? word.slice(1, -1).replaceAll('""', '"') : word)), quoted };
}

function afterSpaces(text: string, from: number): number {
  let at = from;
  while (text[at] === " ") at++;
  return at;
}

/** Returns `open` if the text ends inside the record, and `wrong` if a closing quote is followed by other text. */
function splitQuoted(text: string, from: number, lineEnd: number, dialect: Dialect): Split | "open" | "wrong" {
  const { separator, newline } = dialect;
  const fields: string[] = [];
  const quoted: boolean[] = [];
  let end = lineEnd;
  for (let at = from; at <= end; at++) {
    const open = afterSpaces(text, at);
    quoted.push(text[open] === '"');
    if (text[open] !== '"') {
      const begin = at;
      while (at < end && text[at] !== separator) at++;
      fields.push(at === end ? withoutReturn(text.slice(begin, at)) : text.slice(begin, at));
      continue;
    }
    let close = text.indexOf('"', open + 1);
    while (close >= 0 && text[close + 1] === '"') close = text.indexOf('"', close + 2);
    if (close > end) end = text.indexOf(newline, close);
    if (close < 0 || end < 0) return "open";
    fields.push(text.slice(open + 1, close).replaceAll('""', '"'));
    at = afterSpaces(text, close + 1);
    if (at === end - 1 && text[at] === "\r") at++;
    if (at !== end && text[at] !== separator) return "wrong";
  }
  return { fields, quoted, end };
}

/** A quoted field ends at a quote before a separator. Returns undefined if that quote is missing. */
function splitEscaped(line: string, separator: string): Omit<Split, "end"> | undefined {
  const fields: string[] = [];
  const quoted: boolean[] = [];
  for (let at = 0; at <= line.length; at++) {
    const isQuoted = line[at] === '"';
    const begin = isQuoted ? ++at : at;
    const endsHere = () =>
      isQuoted ? line[at] === '"' && (line[at + 1] ?? separator) === separator : line[at] === separator;
    while (at < line.length && !endsHere()) at += line[at] === "\\" ? 2 : 1;
    if (isQuoted && at >= line.length) return undefined;
    fields.push(line.slice(begin, at).replaceAll(/\\([\\,"'nr])/g, (_, sign: string) => ESCAPED[sign] ?? sign));
    quoted.push(isQuoted);
    if (isQuoted) at++;
  }
  return { fields, quoted };
}
