import { type Precision, RingtideError } from "@ringtide/common";
import { formatTimestamp } from "@ringtide/sql";

const AS_NUMBERS = ["timestamp", "long", "number"];
const AS_ISO = ["default", "iso8601"];
const ISO = /^(-?\d{4})-(\d\d)-(\d\d)T(\d\d):(\d\d):(\d\d)\.(\d+)(.+)$/;
/** Maps the letters of Java's patterns to the capture groups of `ISO`. */
const GROUPS: Readonly<Record<string, number>> = { yyyy: 1, MM: 2, dd: 3, HH: 4, mm: 5, ss: 6, XXX: 8 };

type Piece = (parts: readonly string[]) => string;

/** Returns a time formatter for IoTDB's -tf flag. Throws CONFIG_INVALID_VALUE for an unknown pattern. */
export function timeWriter(format: string, precision: Precision, zone: string): (ticks: bigint) => string {
  if (AS_NUMBERS.includes(format.toLowerCase())) return String;
  const iso = (ticks: bigint) => formatTimestamp(ticks, precision, zone);
  if (AS_ISO.includes(format.toLowerCase())) return iso;
  const pieces = (format.match(/'[^']*'|([a-z])\1*|./gis) ?? []).map(pieceOf);
  return (ticks) => {
    const parts = ISO.exec(iso(ticks));
    return parts === null ? String(ticks) : pieces.map((piece) => piece(parts)).join("");
  };
}

function pieceOf(word: string): Piece {
  const group = GROUPS[word];
  if (group !== undefined) return (parts) => parts[group] ?? "";
  if (word.startsWith("S")) return (parts) => (parts[7] ?? "").padEnd(word.length, "0").slice(0, word.length);
  if (word === "Z") return (parts) => (parts[8] === "Z" ? "+0000" : (parts[8] ?? "").replaceAll(":", ""));
  // The user's shell often strips the quotes from 'T'.
  if (word === "T" || !/^[a-z]/i.test(word)) return () => word.replaceAll("'", "");
  throw new RingtideError(
    "CONFIG_INVALID_VALUE",
    `-tf: unknown field '${word}': use ISO8601, timestamp, or a pattern of yyyy MM dd HH mm ss SSS XXX Z`,
  );
}
