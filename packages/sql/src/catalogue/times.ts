import { NUMBERS, TEXTS, type TypeSet } from "./data-types.ts";
import type { FunctionEntries } from "./entry.ts";

const TIMES: TypeSet = { types: ["TIMESTAMP", "INT64"], words: "timestamps" };
/** The parser always sets `zone`, and adds `precision`, because replicas do not know the session. */
const IN_ZONE = { kind: "row", parameters: { zone: { kind: "text", default: "" } } } as const;
const FIELD = { ...IN_ZONE, takes: [TIMES], result: "INT32" } as const;

export const TIME_FUNCTIONS = {
  minute: { ...FIELD, number: 48, about: "minute of the hour, 0 to 59", example: "minute(time)" },
  hour: { ...FIELD, number: 49, about: "hour of the day, 0 to 23", example: "hour(time)" },
  day_of_week: { ...FIELD, number: 50, about: "1 for Monday to 7 for Sunday", example: "day_of_week(time)" },
  day: { ...FIELD, number: 51, about: "day of the month, 1 to 31", example: "day(time)" },
  month: { ...FIELD, number: 52, about: "month of the year, 1 to 12", example: "month(time)" },
  year: { ...FIELD, number: 53, about: "calendar year", example: "year(time)" },
  date_trunc: {
    ...IN_ZONE,
    number: 54,
    takes: [TEXTS, TIMES],
    result: "TIMESTAMP",
    about: "start of the second, minute, hour, day, week, month, quarter or year",
    example: "date_trunc('day', time)",
  },
  to_timestamp: {
    kind: "row",
    number: 55,
    takes: [{ ...NUMBERS, types: [...NUMBERS.types, "TIMESTAMP"] }],
    result: "TIMESTAMP",
    about: "converts a number of timestamp units to a timestamp, which is shown as a date",
    example: "to_timestamp(s)",
  },
} as const satisfies FunctionEntries;
