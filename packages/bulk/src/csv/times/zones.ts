import { hasCode } from "@ringtide/common";
import { offsetsOf } from "@ringtide/sql";

/* Parses the time zones that follow a time or appear in a time column's header. */

const OFFSET = String.raw`[+\u2212-]\d{1,2}(?::?\d\d){0,2}`;
const REGION = String.raw`[A-Za-z]+(?:/[A-Za-z][\w+-]*){1,2}`;
/** Matches a time zone: `Z`, `+02:00`, `GMT+2`, `+0200 CEST`, `+02:00[Europe/Berlin]`, `CEST`, `Europe/Berlin`. */
export const ZONE = String.raw`(?:UTC|GMT)?\s?${OFFSET}(?:\s?[\[(]?[A-Za-z][\w/ +-]*[\])]?)?|[\[(]?(?:${REGION}|[A-Za-z]{1,5})[\])]?`;
const WITH_OFFSET = /^(?:UTC|GMT)?\s?([+\u2212-])(\d{1,2})(?::?(\d\d)(?::?(\d\d))?)?(?![\d:])/i;

/** Abbreviations with one common meaning. CST, IST, BST and AST have several, so they need --zone. */
const ABBREVIATIONS = new Map(
  Object.entries({
    Z: "Z UT UTC GMT WET",
    "+01:00": "CET MEZ WEST WAT",
    "+02:00": "CEST MESZ EET SAST",
    "+03:00": "EEST MSK EAT",
    "+08:00": "AWST HKT SGT",
    "+09:00": "JST KST",
    "+09:30": "ACST",
    "+10:00": "AEST",
    "+10:30": "ACDT",
    "+11:00": "AEDT",
    "+12:00": "NZST",
    "+13:00": "NZDT",
    "-04:00": "EDT",
    "-05:00": "EST CDT",
    "-06:00": "MDT",
    "-07:00": "MST PDT",
    "-08:00": "PST AKDT",
    "-09:00": "AKST",
    "-10:00": "HST",
  }).flatMap(([offset, names]) => names.split(" ").map((name) => [name, offset] as const)),
);
/** Unlike CET, these never stand for a region's time all year, so they mean their offset in a header too. */
const SUMMER_TIME = /^(?:[A-Z]+DT|CEST|EEST|MESZ)$/;
const ABBREVIATION = /^[A-Z]{2,4}T$/;

/** Returns a zone's ISO suffix: an offset or a bracketed name. Returns undefined if the text is not a zone. */
export function zoneSuffix(text: string): string | undefined {
  const [, sign, hours = "", minutes = "00", seconds] = WITH_OFFSET.exec(text) ?? [];
  if (sign !== undefined)
    return `${sign === "+" ? "+" : "-"}${hours.padStart(2, "0")}:${minutes}${seconds === undefined ? "" : `:${seconds}`}`;
  const name = text.replaceAll(/[[\]()]/g, "");
  const known = ABBREVIATIONS.get(name.toUpperCase());
  return known ?? (name.includes("/") || ABBREVIATION.test(name) ? `[${name}]` : undefined);
}

export interface HeaderZone {
  /** The zone as spelled in the header. */
  readonly text: string;
  /** The zone to apply. Undefined for an abbreviation such as `CET`, which may or may not include daylight saving time. */
  readonly zone: string | undefined;
  /** The offset of such an abbreviation, if it is known. */
  readonly offset?: string | undefined;
}

/** The zone in a header such as `Date Time, GMT+02:00`, `time_utc` or `Time (Europe/Berlin)`. */
export function zoneInHeader(header: string): HeaderZone | undefined {
  if (header.length > 200) return undefined;
  const utc = new RegExp(String.raw`(?<![a-z])(?:UTC|GMT)(?:\s?${OFFSET})?(?![a-z])|[+\u2212-]\d\d:\d\d`, "i").exec(
    header,
  );
  if (utc !== null) return { text: utc[0], zone: zoneSuffix(utc[0]) };
  const region = /(?:Africa|America|Asia|Atlantic|Australia|Europe|Indian|Pacific|Etc|US)\/[\w/+-]+/.exec(header)?.[0];
  if (region !== undefined) return { text: region, zone: isZone(region) ? region : undefined };
  const [text, other] = header.split(/[^A-Za-z]+/).filter((word) => word.length > 2 && isAbbreviation(word));
  if (text === undefined) return undefined;
  const offset = ABBREVIATIONS.get(text);
  return { text, zone: other === undefined && SUMMER_TIME.test(text) ? offset : undefined, offset };
}

function isAbbreviation(word: string): boolean {
  return ABBREVIATIONS.has(word) || ["CST", "IST", "BST", "AST"].includes(word);
}

function isZone(name: string): boolean {
  try {
    offsetsOf(name);
    return true;
  } catch (error) {
    if (hasCode(error, "CONFIG_INVALID_VALUE")) return false;
    throw error;
  }
}
