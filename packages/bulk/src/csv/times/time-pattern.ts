import { RingtideError } from "@ringtide/common";
import { type DatePart, dateOfDayOfYear, isoOfParts } from "./dates.ts";
import { ZONE } from "./zones.ts";

/* Parses times with a --time-format pattern, in Java's letters (like the export's -tf) or those of strftime. */

/** Returns the time in ISO form, or undefined if it does not match. */
export type TimePattern = (text: string) => string | undefined;

type Field = readonly [part: DatePart | "dayOfYear" | undefined, source: string];

const NAME = "[A-Za-z]{3,9}";
const STRFTIME: Readonly<Record<string, string>> = {
  ...{ Y: "yyyy", y: "yy", m: "MM", b: "MMM", B: "MMM", d: "dd", e: "d", j: "DDD", a: "EEE", A: "EEE" },
  ...{ H: "HH", I: "hh", M: "mm", S: "ss", f: "SSS", p: "a", z: "XXX", Z: "z" },
};
const TWO_DIGITS: Readonly<Record<string, DatePart>> = {
  M: "month",
  d: "day",
  H: "hour",
  h: "hour",
  m: "minute",
  s: "second",
};
const LONGEST_TIME = 100;

/** `isPacked` means that other digits are adjacent, so only the width delimits the field. */
function fieldOf(word: string, isPacked: boolean): Field | undefined {
  const [letter = "", width] = [word[0], word.length];
  if (letter === "y" || letter === "Y") return ["year", width === 2 ? "\\d\\d" : "\\d{4}"];
  if (letter === "M" && width > 2) return ["month", NAME];
  if (letter === "D") return ["dayOfYear", isPacked ? "\\d{3}" : "\\d{1,3}"];
  if (letter === "S") return ["fraction", "\\d{1,20}"];
  if (letter === "a") return ["half", "[ap](?=\\.?m)"];
  if (letter === "E") return [undefined, "\\p{L}+"];
  if ("XZz".includes(letter)) return ["zone", ZONE];
  const part = TWO_DIGITS[letter];
  return part === undefined ? undefined : [part, isPacked && width > 1 ? "\\d\\d" : "\\d{1,2}"];
}

function wordsOf(format: string): readonly string[] {
  if (!format.includes("%")) return format.match(/'[^']*'|([a-z])\1*|./gis) ?? [];
  const words = format.replace("%F", "%Y-%m-%d").replace("%T", "%H:%M:%S").match(/%.|./gs) ?? [];
  return words.map((word) => (word.length === 1 ? `'${word}'` : (STRFTIME[word.charAt(1)] ?? word.charAt(1))));
}

function invalid(what: string): RingtideError {
  return new RingtideError(
    "CONFIG_INVALID_VALUE",
    `--time-format: ${what}. The letters are yyyy (year), MM or MMM (month), dd (day), DDD (day of the year), HH or hh with a (hour), mm, ss, SSS, EEE (weekday) and XXX (zone); other letters need 'quotes'`,
  );
}

/** `year` applies if the pattern has none. Throws CONFIG_INVALID_VALUE if the pattern cannot produce a time. */
export function timePattern(format: string, year?: string): TimePattern {
  const words = wordsOf(format);
  const isDigits = (word = "") => /^(?:[yYdDHhmsS]+|MM?)$/.test(word);
  const parts: Field[0][] = [];
  const sources = words.map((word, i) => {
    // The user's shell often strips the quotes from 'T'.
    if (word === "T" || !/^[a-z]/i.test(word))
      return word
        .replace(/^'(.*)'$/s, "$1")
        .replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&")
        .replaceAll(" ", " +");
    const field = fieldOf(word, isDigits(words[i - 1]) || isDigits(words[i + 1]));
    if (field === undefined) throw invalid(`unknown field '${word}'`);
    if (field[0] !== undefined && parts.includes(field[0])) throw invalid(`the pattern has the ${field[0]} twice`);
    parts.push(field[0]);
    return `(${field[1]})${field[0] === "half" ? "\\.?m\\.?" : ""}`;
  });
  checkParts(parts, words, year);
  const pattern = new RegExp(`^${sources.join("")}$`, "iu");
  return (text) => {
    const match = text.length > LONGEST_TIME ? null : pattern.exec(text);
    if (match === null) return undefined;
    const found: Record<string, string | undefined> = { year };
    for (const [i, part = "weekday"] of parts.entries()) found[part] = match[i + 1];
    if (found["dayOfYear"] === undefined) return isoOfParts(found);
    const date = dateOfDayOfYear(found["year"] ?? "", Number(found["dayOfYear"]));
    return date === undefined ? undefined : isoOfParts({ ...found, month: date.slice(5, 7), day: date.slice(8) });
  };
}

/** Rejects patterns that would match but produce wrong times. */
function checkParts(parts: readonly Field[0][], words: readonly string[], year: string | undefined): void {
  const has = (part: Field[0]) => parts.includes(part);
  if (!has("year") && year === undefined) throw invalid("the pattern has no year: add it, or pass --year");
  if (has("dayOfYear") && has("month")) throw invalid("D is the day of the year; write dd for the day of the month");
  if (has("day") && !has("month")) throw invalid("the pattern has a day but no month; write MM for the month");
  if (has("hour") && !has("day") && !has("dayOfYear")) throw invalid("the pattern has an hour but no day");
  if (has("minute") && !has("hour")) throw invalid("the pattern has minutes but no hour; write MM for the month");
  if (has("fraction") && !has("second")) throw invalid("S is the fraction of a second; write ss for seconds");
  if (words.some((word) => word.startsWith("h")) && !has("half"))
    throw invalid("hh is a 12-hour clock and needs 'a' for AM or PM; write HH for 0 to 24");
}
