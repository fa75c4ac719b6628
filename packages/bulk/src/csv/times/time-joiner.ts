import { dateOfDayOfYear, fullYear, monthOf, two } from "./dates.ts";
import { numberOf, type Role, type TimeColumns, withoutZeros } from "./time-columns.ts";

/** Returns a function that joins a row's time columns into one string. Invalid parts give an invalid time. */
export function timeJoiner({ roles, joined }: TimeColumns, year = ""): (fields: readonly string[]) => string {
  if (joined !== undefined) return (fields) => joined.map((at) => fields[at]?.trim() ?? "").join(" ");
  const used = Object.values(roles).filter((at) => at !== undefined);
  const { date } = roles;
  if (date !== undefined && used.length === 1) return (fields) => fields[date]?.trim() ?? "";
  return (fields) => {
    const part = (role: Role) => {
      const at = roles[role];
      const field = at === undefined ? undefined : fields[at]?.trim() || "?";
      return field === undefined || role === "clock" ? field : withoutZeros(field);
    };
    const text = [part("date") ?? dateOf(part, year), clockOf(part), part("half"), part("zone")];
    return text.filter((piece) => piece !== undefined).join(" ");
  };
}

type Parts = (role: Role) => string | undefined;

function dateOf(part: Parts, givenYear: string): string {
  const year = part("year") ?? givenYear;
  const dayOfYear = part("dayOfYear");
  if (dayOfYear !== undefined)
    return dateOfDayOfYear(year, Math.floor(numberOf(dayOfYear))) ?? `day ${dayOfYear} of ${year}`;
  const month = part("month") ?? "";
  return `${/^\d+$/.test(year) ? fullYear(year) : year}-${two(monthOf(month) || month)}-${two(part("day") ?? 1)}`;
}

function clockOf(part: Parts): string | undefined {
  const [clock, hhmm, hour, minute, second] = [
    part("clock"),
    part("hhmm"),
    part("hour"),
    part("minute"),
    part("second"),
  ];
  const milliseconds = part("millisecond")?.padStart(3, "0");
  const fraction = milliseconds === undefined ? "" : `.${milliseconds}`;
  if (clock !== undefined) return clock + fraction;
  if (hhmm !== undefined) return hhmm.padStart(4, "0").replace(/..$/, ":$&");
  const hhmmss = part("hhmmss");
  if (hhmmss !== undefined) return hhmmss.padStart(6, "0").replace(/(..)(..)$/, ":$1:$2");
  if (minute !== undefined)
    return `${two(hour ?? "")}:${two(minute)}:${(second ?? "00").replace(/^\d(?!\d)/, "0$&")}${fraction}`;
  // Hours and days of the year may have a fraction, which is rarely exact.
  const hours = hour === undefined ? (numberOf(part("dayOfYear") ?? "") % 1) * 24 : numberOf(hour);
  if (Number.isNaN(hours)) return hour;
  const seconds = Math.round(hours * 3600);
  return `${two(Math.floor(seconds / 3600))}:${two(Math.floor(seconds / 60) % 60)}:${two(seconds % 60)}`;
}
