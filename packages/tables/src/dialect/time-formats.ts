/* The formats of to_char, to_timestamp and to_date. */
import { call, cast, type Expression } from "../syntax/tree.ts";
import { byName, type CallSite, macro, type Rules, refuse, translate } from "./rules.ts";
import { typeOf } from "./types.ts";

export const FORMAT_MACROS: readonly string[] = [
  `_to_char(v, f) AS apply([v], lambda t: format(strftime(t, f), quarter(t), dayofweek(t) + 1, (dayofyear(t) + 6) // 7,
    (day(t) + 6) // 7, lower(strftime(t, '%p')), monthname(t), upper(monthname(t)), lower(monthname(t)),
    dayname(t), upper(dayname(t)), lower(dayname(t))))[1]`,
];

export const FORMAT_RULES: Rules = byName({ to_char: formatTime, "to_timestamp to_date": parseTime });

/** PostgreSQL's patterns, with the codes of `strftime`. A number in braces is an argument in the macro `_to_char`. */
const CODES = new Map(
  `YYYY=%Y YY=%y IYYY=%G IW=%V ID=%u MM=%m DDD=%j DD=%d HH24=%H HH12=%I HH=%I MI=%M SS=%S MS=%g US=%f AM=%p PM=%p
  Q={0} D={1} WW={2:02} W={3} am={4} pm={4} Month={5:9} MONTH={6:9} month={7:9} Mon=%b MON={6:.3} mon={7:.3}
  Day={8:9} DAY={9:9} day={10:9} Dy=%a DY={9:.3} dy={10:.3}`
    .split(/\s+/)
    .map((entry) => entry.split("=") as [string, string]),
);
const PATTERNS = [...CODES.keys()].sort((a, b) => b.length - a.length).join("|");
const FORMAT_PART = new RegExp(`"([^"]*)"|(FM)?(SSSS|IDDD|${PATTERNS}|[a-z\\\\]+)|[%{}]`, "gi");

function formatTime({ operands: [time, format] }: CallSite): Expression {
  if (typeOf(time) === "time") refuse("to_char of a time of day");
  return macro("_to_char", cast(time, "TIMESTAMP"), translate(format, "a format", outputFormat));
}

function parseTime({ node, type, operands: [text, format] }: CallSite): Expression {
  return format ? cast(call("strptime", text, translate(format, "a format", inputFormat)), type) : node;
}

function outputFormat(format: string): string {
  return format.replace(FORMAT_PART, (part, quoted?: string, unpadded?: string, pattern?: string) => {
    if (!pattern) return (quoted ?? part).replace(/[%{}]/g, "$&$&");
    const code = CODES.get(pattern) ?? CODES.get(pattern.toUpperCase()) ?? refuse(`the time format "${pattern}"`);
    return unpadded ? code.replace(/%(?=[ymjdHIMSV])/, "%-").replace(/:\d+/, "") : code;
  });
}

function inputFormat(format: string): string {
  const codes = outputFormat(format.replace(/mon(?!th)/gi, "Mon")).replace(/\{[567](:9)?\}/, "%B");
  // The defaults for a missing year, century or half of the day differ.
  const complete = codes.includes("%Y") && /%-?I/.test(codes) === codes.includes("%p");
  return complete && !codes.includes("{") ? codes : refuse(`the input format "${format}"`, "Use YYYY and HH24.");
}
