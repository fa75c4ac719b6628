import type { Points } from "./csv-files.ts";

/* Small files in the forms that loggers, weather services and historians write. */

export interface Case {
  readonly file: string;
  readonly flags?: string;
  /** The import stops once per entry and must suggest these flags, which the next attempt adds. */
  readonly advice?: readonly string[];
  readonly points: Points;
  /** Substrings of the last import's output. */
  readonly says?: readonly string[];
}

const [T0, T1] = ["2026-03-13T08:00", "2026-03-13T09:00"];
const V = { v: [`${T0}=1`, `${T1}=2`] };
/** A file whose two rows are at T0 and T1. */
const timed = (header: string, first: string, second: string, more: Partial<Case> = {}): Case => ({
  file: `${header},v\n${first},1\n${second},2\n`,
  points: V,
  ...more,
});
const at = (...points: readonly (readonly [string, number])[]) => ({ v: points.map(([time, v]) => `${time}=${v}`) });
const hourly = (count: number, row: (time: string, i: number) => string) =>
  Array.from({ length: count }, (_, i) => row(new Date(Date.UTC(2026, 2, 13, i)).toISOString().slice(0, 16), i));

export const TIME_COLUMNS: Readonly<Record<string, Case>> = {
  "year, month, day and hour": timed("Year,Month,Day,Hour", "2026,3,13,8", "2026,3,13,9", {
    says: ["joined from columns 'Year', 'Month', 'Day', 'Hour'"],
  }),
  "parts down to seconds": timed("YEAR,MO,DY,HR,MIN,SEC", "2026,03,13,08,0,0", "2026,03,13,09,00,0.0"),
  "a date beside its parts": {
    file: "year,month,day,date\n2026,3,13,2026-03-13\n",
    points: { year: ["2026-03-13T00:00=2026"], month: ["2026-03-13T00:00=3"], day: ["2026-03-13T00:00=13"] },
  },
  "parts as fractions": timed("Year,Month,Day,Hour", "2026.0,3.0,13.0,8.0", "2026.0,3.0,13.0,9.0"),
  "parts in German": timed("Tag,Monat,Jahr,Stunde", "13,3,26,8", "13,3,26,9"),
  "parts with the name of a month and a clock": timed("Year,Month,Day,Time", "2026,Mar,13,8:00", "2026,Mar,13,9:00"),
  "a day of the year and HHMM": timed("Year,DOY,HHMM", "2026,72,800", "2026,72,900"),
  "a day of the year with a fraction": timed("year,doy", "2026,72.33333333", "2026,72.375"),
  "half hours": timed("Year,DoY,Hour", "2026,72,0.5", "2026,72,24", {
    points: at(["2026-03-13T00:30", 1], ["2026-03-14T00:00", 2]),
  }),
  "year and month": timed("year,month", "2026,1", "2026,2", {
    points: at(["2026-01-01T00:00", 1], ["2026-02-01T00:00", 2]),
  }),
  "a date and an hour": timed("Date,Hour", "2026-03-13,8", "2026-03-13,9"),
  "a date without separators and an hour": timed("# YYYYMMDD,HH", "20260313,8", "20260313,9"),
  "a date and an hour apart": {
    file: "dteday,season,hr,v\n2026-03-13,1,8,1\n2026-03-13,1,9,2\n",
    points: { ...V, season: [`${T0}=1`, `${T1}=1`] },
  },
  "a clock with milliseconds beside it": timed("Date,Time,Millitm", "2026-03-13,08:00:00,5", "2026-03-13,08:00:00,50", {
    points: at([`${T0}:00.005`, 1], [`${T0}:00.050`, 2]),
  }),
  "a whole time beside a column Day": {
    file: `Day,Read at,v\n5,${T0},1\n5,${T1},2\n`,
    points: { ...V, Day: [`${T0}=5`, `${T1}=5`] },
  },
  "a date beside a column Time of durations": {
    file: `Time,Date,v\n12,${T0},1\n15,${T1},2\n`,
    points: { ...V, Time: [`${T0}=12`, `${T1}=15`] },
  },
  "parts in the plural": timed("Years,Months,Days,Hours,Minutes", "2026,3,13,8,0", "2026,3,13,8,15", {
    points: at([T0, 1], ["2026-03-13T08:15", 2]),
  }),
  "a date and HHMMSS": timed("Date,Time", "2026-03-13,080000", "2026-03-13,090000"),
  "HHMMSS without leading zeros": timed("Date,Time", "20260313,80000", "20260313,90000"),
  "the hour ending": timed("Date,HE", "2026-03-13,8", "2026-03-13,9"),
  "an hour under an unknown header": {
    file: "Date,Uur,v\n2026-03-13,8,1\n2026-03-13,9,2\n2026-03-14,8,3\n2026-03-14,9,4\n",
    advice: ['--time-column "Date,Uur"'],
    points: at([T0, 1], [T1, 2], ["2026-03-14T08:00", 3], ["2026-03-14T09:00", 4]),
  },
  "a minute under an unknown header": {
    file: `Year,Month,Day,Hour,x,v\n${["8,0,1", "8,15,2", "9,0,3", "9,15,4"].map((rest) => `2026,3,13,${rest}\n`).join("")}`,
    advice: ['--time-column "Year,Month,Day,Hour,x"'],
    points: at([T0, 1], ["2026-03-13T08:15", 2], [T1, 3], ["2026-03-13T09:15", 4]),
  },
  ...Object.fromEntries(
    [
      ["Date,Time,AM/PM", "2026-03-13,12:00,AM", "2026-03-13,3:00,PM"],
      ["Time,Half", "2026-03-13 12:00:00,a.m.", "2026-03-13 03:00:00,p.m."],
      ["Year,Month,Day,Hour,AMPM", "2026,3,13,12,am", "2026,3,13,3,pm"],
    ].map(([header = "", first = "", second = ""]) => [
      `AM and PM in ${header}`,
      timed(header, first, second, { points: at(["2026-03-13T00:00", 1], ["2026-03-13T15:00", 2]) }),
    ]),
  ),
  "shifts beside a clock of 24 hours": {
    file: "Date,Time,Shift\n2026-03-13,11:00,PM\n2026-03-13,15:00,PM\n",
    points: { Shift: ["2026-03-13T11:00='PM'", "2026-03-13T15:00='PM'"] },
  },
  "rain after the hour": timed("Year,Month,Day,Hour,mm", "2026,3,13,8,3", "2026,3,13,9,0", {
    points: { ...V, mm: [`${T0}=3`, `${T1}=0`] },
    says: ['--time-column "Year,Month,Day,Hour,mm"'],
  }),
  "rain after the day of the year": timed("Year,Day,mm", "2026,31,3", "2026,32,4", {
    points: {
      ...at(["2026-01-31T00:00", 1], ["2026-02-01T00:00", 2]),
      mm: ["2026-01-31T00:00=3", "2026-02-01T00:00=4"],
    },
  }),
  "rain alone": { file: "Date,Hour,mm\n2026-03-13,8,3\n2026-03-13,9,0\n", points: { mm: [`${T0}=3`, `${T1}=0`] } },
  "rain at two stations": {
    file: "Station,Date,Hour,mm\na,2026-03-13,8,1\nb,2026-03-13,8,2\na,2026-03-13,9,3\nb,2026-03-13,9,4\n",
    advice: ["--device-column Station"],
    points: { "a.mm": [`${T0}=1`, `${T1}=3`], "b.mm": [`${T0}=2`, `${T1}=4`] },
  },
  "minutes named mm": timed("Date,Hour,mm", "2026-03-13,8,15", "2026-03-13,8,30", {
    points: at(["2026-03-13T08:15", 1], ["2026-03-13T08:30", 2]),
  }),
  "minutes named mm by a flag": timed("Date,Hour,mm", "2026-03-13,8,15", "2026-03-13,9,15", {
    flags: "--time-column Date,Hour,mm",
    points: at(["2026-03-13T08:15", 1], ["2026-03-13T09:15", 2]),
  }),
  "the sunrise of each day": {
    file: "Date,Sunrise\n2026-03-13,06:40\n2026-03-14,06:38\n",
    points: { Sunrise: ["2026-03-13T00:00='06:40'", "2026-03-14T00:00='06:38'"] },
    says: ['--time-column "Date,Sunrise"'],
  },
  "a clock under an unknown header": timed("Date,Kl", "2026-03-13,8:00", "2026-03-13,9:00"),
  "one row a day under From (date) and From (time)": timed(
    "From (date),From (time)",
    "2026-03-13,06:00",
    "2026-03-14,06:00",
    {
      points: {
        ...at(["2026-03-13T00:00", 1], ["2026-03-14T00:00", 2]),
        '"From (time)"': ["2026-03-13T00:00='06:00'", "2026-03-14T00:00='06:00'"],
      },
      says: ['--time-column "From (date),From (time)"'],
    },
  ),
  ...Object.fromEntries(
    ["From (date),From (time)", "Van datum,Van tijdstip", "ReadingDate,ReadingTime"].map((header) => [
      `several unsorted rows a day under ${header}`,
      {
        file: `${header},v\n2026-03-13,08:00,1\n2026-03-13,10:00,3\n2026-03-13,09:00,2\n`,
        points: at([T0, 1], [T1, 2], ["2026-03-13T10:00", 3]),
      },
    ]),
  ),
  "a date beside a duration with a similar header": timed("Run date,Run time", "2026-03-13,21:30", "2026-03-14,22:10", {
    points: {
      ...at(["2026-03-13T00:00", 1], ["2026-03-14T00:00", 2]),
      '"Run time"': ["2026-03-13T00:00='21:30'", "2026-03-14T00:00='22:10'"],
    },
  }),
  "seconds since 1970, as the header says": timed("Time (sec)", "1773388800", "1773392400", {
    says: ["times are read as s since 1970"],
  }),
  "a time without a header": timed("", T0, T1, { says: ["the time is taken from column 1"] }),
  "no year": timed("Month,Day,Hour", "3,13,8", "3,13,9", { advice: ["--year 2026"] }),
  "parts with unknown names": timed("a,b,c,d", "2026,3,13,8", "2026,3,13,9", {
    flags: "--time-column a,b,c,d --time-format 'yyyy M d H'",
  }),
  "seconds since a start": timed("Time", "0", "1.5", {
    advice: ["--start '2026-01-31 10:00' -tp s"],
    points: at(["2026-01-31T10:00", 1], ["2026-01-31T10:00:01.500", 2]),
  }),
  "whole seconds since a start": timed("Time", "1", "2", {
    advice: ["--start '2026-01-31 10:00' -tp s"],
    points: at(["2026-01-31T10:00:01", 1], ["2026-01-31T10:00:02", 2]),
  }),
  "a start without a unit": timed("Elapsed (s)", "0", "3600", { flags: `--start ${T0}`, advice: ["-tp s"] }),
  "times of day": timed("Time", "08:00:00", "09:00:00", {
    advice: ["--start 2026-01-31"],
    points: at(["2026-01-31T08:00", 1], ["2026-01-31T09:00", 2]),
  }),
  "seconds since 1970": timed("epoch", "1773388800", "1773392400", { advice: ["-tp s"] }),
  "microseconds since 1970": timed("Time", "1773388800000000", "1773392400000000", { advice: ["-tp us"] }),
  "the days of a spreadsheet": timed("Date", "46094.3333333333", "46094.375", { advice: ["--dates spreadsheet"] }),
  "hours without separators": timed("MESS_DATUM", "2026031308", "2026031309", { advice: ["--time-format yyyyMMddHH"] }),
  "minutes without separators": timed("Timestamp", "202603130800", "202603130900", {
    advice: ["--time-format yyyyMMddHHmm"],
  }),
  "years alone": timed("Year", "2025", "2026", {
    advice: ["--time-format yyyy"],
    points: at(["2025-01-01T00:00", 1], ["2026-01-01T00:00", 2]),
  }),
};

const BY_TAG = { TT1: [`${T0}=71.5`, `${T1}=72`], Pump: [`${T0}='on'`, `${T1}='off'`] };
const BY_STATION = { "a.v": [`${T0}=1`, `${T1}=3`], "b.v": [`${T0}=2`, `${T1}=4`] };
const OCTOBER = ["01:30", "02:00", "02:30", "02:00", "02:30", "03:00"].map((time, i) => `25.10.2026 ${time};${i}`);
const OCTOBER_POINTS = {
  v: ["24T23:30=0", "25T00:00=1", "25T00:30=2", "25T01:00=3", "25T01:30=4", "25T02:00=5"].map(
    (one) => `2026-10-${one}`,
  ),
};

const INTERLEAVED = [0, 1, 3, 2, 4, 5].map((i) => OCTOBER[i]);

export const REPEATED_TIMES: Readonly<Record<string, Case>> = {
  "one row for each tag": {
    file: `Timestamp,Tag,Value\n${T0},TT1,71.5\n${T0},Pump,on\n${T1},TT1,72\n${T1},Pump,off\n`,
    advice: ["--measurement-column Tag"],
    points: BY_TAG,
    says: ["imported 4 rows of FILE"],
  },
  "tags with a quality and failed readings": {
    file: `Time,TagName,Value,Quality\n${T0},a,1.5,Good\n${T0},b,2,Good\n${T1},a,Bad,Bad\n${T1},b,3,Good\n`,
    advice: ["--measurement-column TagName", "--null Bad"],
    points: {
      a: [`${T0}=1.5`],
      b: [`${T0}=2`, `${T1}=3`],
      a_Quality: [`${T0}='Good'`, `${T1}='Bad'`],
      b_Quality: [`${T0}='Good'`, `${T1}='Good'`],
    },
  },
  "stations one after the other": {
    file: `Time,v,Station\n${T0},1,a\n${T1},3,a\n${T0},2,b\n${T1},4,b\n`,
    advice: ["--device-column Station"],
    points: BY_STATION,
  },
  "stations under an unknown header": {
    file: `Time,Wo,v\n${T0},a,1\n${T0},b,2\n${T1},a,3\n${T1},b,4\n`,
    advice: ["--device-column Wo"],
    points: BY_STATION,
  },
  "numbered sensors beside numbered records": {
    file: `id,Time,sensor_id,v\n1,${T0},7,1\n2,${T0},8,2\n3,${T1},7,3\n4,${T1},8,4\n`,
    advice: ["--device-column sensor_id"],
    points: {
      ...{ "7.v": BY_STATION["a.v"], "7.id": [`${T0}=1`, `${T1}=3`] },
      ...{ "8.v": BY_STATION["b.v"], "8.id": [`${T0}=2`, `${T1}=4`] },
    },
  },
  "stations and parameters": {
    file: `location,utc,parameter,value\na,${T0},no2,1\na,${T0},o3,2\nb,${T0},no2,3\nb,${T0},o3,4\n`,
    advice: ["--device-column location --measurement-column parameter"],
    points: { "a.no2": [`${T0}=1`], "a.o3": [`${T0}=2`], "b.no2": [`${T0}=3`], "b.o3": [`${T0}=4`] },
  },
  "a second station in one row of many": {
    file: `Time,Station,v\n${hourly(20, (time, i) => `${time},a,${i}\n`).join("")}${T0},b,7\n`,
    advice: ["--device-column Station"],
    points: { "a.v": hourly(20, (time, i) => `${time}=${i}`), "b.v": [`${T0}=7`] },
  },
  "days beside finer times": {
    file: `Date,Read at,v\n2026-03-13,${T0},1\n2026-03-13,${T1},2\n`,
    advice: ['--time-column "Read at"'],
    points: { ...V, Date: [`${T0}='2026-03-13'`, `${T1}='2026-03-13'`] },
  },
  "many corrections": {
    file: `Time,v\n${T0},5\n${T1},2\n${T0},1\n`,
    advice: ["--duplicates last"],
    points: V,
    says: ["1 row overwrote values", "imported 2 rows of FILE; repeated times: 1 row"],
  },
  "one correction, with another wind": {
    file: `Time,wind,v\n${hourly(20, (time, i) => `${time},N,${i}\n`).join("")}${T0},SW,8\n`,
    points: {
      v: hourly(20, (time, i) => `${time}=${i}`),
      wind: hourly(20, (time) => `${time}=${time === T0 ? "'SW'" : "'N'"}`),
    },
    says: ["first in line 22", "imported 20 rows of FILE; repeated times: 1 row"],
  },
  "copies, and rows that complete each other": {
    file: `Time,v,w\n${T0},1,\n${T0},1.0,\n${T1},2,\n${T1},,3\n`,
    points: { ...V, w: [`${T1}=3`] },
    says: ["imported 2 rows of FILE; repeated times: 2 rows"],
  },
  "the repeated hour of October": {
    file: `Zeit;v\n${OCTOBER.join("\n")}`,
    advice: ["--zone Europe/Berlin"],
    points: OCTOBER_POINTS,
  },
  "the repeated hour with the newest row first": {
    file: `Zeit;v\n${OCTOBER.toReversed().join("\n")}`,
    flags: "-tz Europe/Berlin",
    points: OCTOBER_POINTS,
  },
  "the repeated hour, interleaved": {
    file: `Zeit;v\n${INTERLEAVED.join("\n")}`,
    advice: ["--zone Europe/Berlin"],
    points: OCTOBER_POINTS,
    says: ["two rows in succession"],
  },
  "the repeated hour, interleaved, with the newest row first": {
    file: `Zeit;v\n${INTERLEAVED.toReversed().join("\n")}`,
    flags: "-tz Europe/Berlin",
    points: OCTOBER_POINTS,
  },
  "the repeated hour of two registers, interleaved": {
    file: `From (date);From (time);Register;v\n${INTERLEAVED.flatMap((row = "") =>
      ["in", "out"].map((register) => row.replace(" ", ";").replace(/;\d$/, (v) => `;${register}${v}\n`)),
    ).join("")}`,
    flags: "--device-column Register",
    advice: ["--zone Europe/Berlin"],
    points: { "in.v": OCTOBER_POINTS.v, "out.v": OCTOBER_POINTS.v },
  },
  "the repeated hour of two stations": {
    file: `Time,Device,v\n${["a,1", "b,2", "a,3", "b,4"].map((rest) => `2026-11-01 01:00,${rest}\n`).join("")}`,
    flags: "-tz America/New_York",
    points: {
      "a.v": ["2026-11-01T05:00=1", "2026-11-01T06:00=3"],
      "b.v": ["2026-11-01T05:00=2", "2026-11-01T06:00=4"],
    },
  },
};

const valued = (values: readonly string[], stored: readonly unknown[], more: Partial<Case> = {}): Case => ({
  file: `Time;v\n${hourly(values.length, (time, i) => `${time};${values[i]}\n`).join("")}`,
  points: {
    v: hourly(values.length, (time, i) => `${time}=${String(stored[i])}`).filter((_, i) => stored[i] !== null),
  },
  ...more,
});

export const VALUES: Readonly<Record<string, Case>> = {
  "one word among numbers": valued(["12.5", "Bad", "9.5"], [12.5, null, 9.5], {
    advice: ["--null Bad"],
    says: ["'Bad' in 1 field", "imported 2 rows of FILE; without values: 1 row"],
  }),
  "more marks than numbers": valued(["---", "---", "---", "7"], [null, null, null, 7], {
    says: ["read as null: '---' in 3 fields"],
  }),
  "the errors of a spreadsheet": valued(["1,5", "#DIV/0!", "#-1"], [1.5, null, null]),
  "a mark beside a word": valued(["1.5", "-", "off", "2"], [1.5, null, null, 2], { advice: ["--null - --null off"] }),
  "a column of marks beside numbers with marks": {
    file: `Time,v,w\n${T0},1,-\n${T1},2,-\n2026-03-14,-,-\n`,
    points: V,
  },
  "a column of stars beside numbers with stars": {
    file: `Time,v,flag\n${T0},1,\n${T1},2,*\n2026-03-14,*,\n`,
    points: { ...V, flag: [`${T1}='*'`] },
  },
  "a column of failed calculations": { file: `Time,v,w\n${T0},1,1.#QNAN\n${T1},2,-1.#IND00\n`, points: V },
  "a mark in the column that shows the decimal comma": {
    file: `Time\tv\tw\n${T0}\t1,5\t1,234\n${T1}\t-\t2,345\n`,
    points: { v: [`${T0}=1.5`], w: [`${T0}=1.234`, `${T1}=2.345`] },
  },
  "a mark in the column that shows the decimal point": {
    file: `Time;v;w\n${T0};1.5;1.234\n${T1};-;2.345\n`,
    points: { v: [`${T0}=1.5`], w: [`${T0}=1.234`, `${T1}=2.345`] },
  },
  "a word among decimal commas": valued(["1,5", "I/O Timeout"], [1.5, null], { advice: ['--null "I/O Timeout"'] }),
  "words that are meant": valued(["1", "off"], ["'1'", "'off'"], { advice: ["--type v=TEXT"] }),
  "limits of detection": valued(["1.5", "<0.5", "2.5"], ["'1.5'", "'<0.5'", "'2.5'"], { advice: ["--type v=TEXT"] }),
  NaN: valued(["12.5", "NaN", "9.5"], [12.5, null, 9.5], { flags: "--null NaN" }),
  "NaN that is meant": valued(["12.5", "NAN"], [12.5, Number.NaN], {
    says: ["NAN is stored as a number in v", "--null NAN"],
  }),
  "a unit in each field": valued(["21,5 °C", "-3 °C"], [21.5, -3], { says: ["without their unit", "v (°C)"] }),
  "a unit without a space, and a word": valued(["45%", "ERR", "50%"], [45, null, 50], { advice: ["--null ERR"] }),
  "a unit in some fields": valued(["903", "1.2 kW"], ["'903'", "'1.2 kW'"], { advice: ["--type v=TEXT"] }),
  "a unit after some whole numbers": valued(["903", "1 kW"], ["'903'", "'1 kW'"], { advice: ["--type v=TEXT"] }),
  "a unit in each field but NaN": valued(["1.5 kW", "NaN"], [1.5, null], { flags: "--null NaN" }),
  "two units": valued(["1.5 kW", "800 W"], ["'1.5 kW'", "'800 W'"], { advice: ["--type v=TEXT"] }),
  "a number as a null marker": valued(["1,5", "-200,0", "-200"], [1.5, null, null], { flags: "--null -200" }),
  "an ambiguous decimal comma": valued(["1.200", "1.300"], [1200, 1300], { advice: ["--decimal comma"] }),
};

export const FORMS: Readonly<Record<string, Case>> = {
  "R's row names": { file: `"date","v"\n"1","${T0}",1\n"2","${T1}",2\n`, points: V, says: ["row numbers"] },
  "the index of pandas": timed(",timestamp", `0,${T0}`, `1,${T1}`),
  "24:00": timed("Date (MM/DD/YYYY),Time (HH:MM)", "01/01/2026,23:00", "01/01/2026,24:00", {
    points: at(["2026-01-01T23:00", 1], ["2026-01-02T00:00", 2]),
  }),
  "times with dots": timed("Date,Time", "13/03/2026,08.00.00", "13/03/2026,09.00.00"),
  "short times with dots": timed("Datum,Zeit", "13.03.2026,8.00", "13.03.2026,9.00"),
  "Oracle's times": timed("Time", "13-MAR-26 08.00.00.000000 AM", "13-MAR-26 09.00.00.000000 AM"),
  "the basic format of ISO": timed("Time", "20260313T080000Z", "20260313T100000+0100"),
  "the times of date(1)": timed("Time", "Fri Mar 13 09:00:00 CET 2026", "Fri Mar 13 09:00:00 UTC 2026"),
  "zone abbreviations": timed("Time", "2026-03-13 09:00 CET", "2026-03-13 05:00:00 EDT"),
  "zone names": timed("Time", "2026-03-13 09:00 Europe/Berlin", "2026-03-13T10:00+01:00[Europe/Paris]"),
  "short offsets": timed("Time", "2026-03-13 10:00 GMT+2", "2026-03-13 09:00:00 +0000 UTC"),
  "an abbreviation with several meanings": timed("Time", "2026-01-13 02:00 CST", "2026-01-13 03:00 CST", {
    advice: ["--zone America/Chicago"],
    points: at(["2026-01-13T08:00", 1], ["2026-01-13T09:00", 2]),
  }),
  "an offset in the header": timed(
    '"Title: 1"\n"Date Time, GMT+02:00"',
    "03/13/26 10:00:00 AM",
    "03/13/26 11:00:00 AM",
  ),
  "an abbreviation in the header": timed("Time (CET)", "2026-03-13 09:00", "2026-03-13 10:00", {
    advice: ["--zone +01:00"],
  }),
  "a column of zones": {
    file: "# gauge\ndatetime\ttz_cd\tv\n20d\t6s\t14n\n2026-03-13 03:00\tEST\t1\n2026-03-13 05:00\tEDT\t2\n",
    points: { ...V, tz_cd: [`${T0}='EST'`, `${T1}='EDT'`] },
  },
  "digits below the precision": timed("Time", `${T0}:00.0004567`, `${T1}:00.000000`, {
    says: ["digits below ms", "from 1 timestamp"],
  }),
  "a logger's rows of units": {
    file: `"TOA5","mast","CR1000"\n"TIMESTAMP","v"\n"TS","Volts"\n"","Avg"\n"${T0}",1\n"${T1}",2\n`,
    points: V,
    says: ["skipped line 3", "skipped line 4", "imported 2 rows of FILE"],
  },
  "units below unknown headers": { file: `Read at,v\nUTC+1,°C\n${T1},1\n2026-03-13T10:00,2\n`, points: V },
  "a long preamble": { file: `${"# a note, of many\n".repeat(300)}Time,v\n${T0},1\n${T1},2\n`, points: V },
  "spaces between columns": {
    file: "#YY  MM DD hh mm   v\n#yr  mo dy hr mn m/s\n2026 03 13 08 00   1\n2026 03 13 09 00   2\n",
    points: V,
  },
  "no header": {
    file: `${T0},1,3\n${T1},2,4\n`,
    advice: ["--header 'Time,a,b'"],
    points: { a: V.v, b: [`${T0}=3`, `${T1}=4`] },
  },
  "no header, and the time in the second column": {
    file: "0;2026.03.13 08:00;1;9.875\n1;2026.03.13 09:00;2;9.5\n",
    advice: ["--header 'a,Time,b,c'"],
    points: { a: [`${T0}=0`, `${T1}=1`], b: V.v, c: [`${T0}=9.875`, `${T1}=9.5`] },
  },
  "no header, and date and time apart": {
    file: "2026-03-13,08:00,1\n2026-03-13,09:00,2\n",
    advice: ["--header 'Date,Time,a'"],
    points: { a: V.v },
  },
  "a header twice": timed("Time,v", `${T0},1`, `${T1},2`, { advice: ["--name-columns"], points: { ...V, v_2: V.v } }),
  "a few headers twice": timed("Time,w,v", `${T0},1,1`, `${T1},2,2`, {
    points: { ...V, w: V.v, v_2: V.v },
    says: ["repeated column headers get a number: 'v_2'"],
  }),
  "names above rows of kinds and units": {
    file: `,S1,S1,S1\n,v,w,x\n,Analog,Analog,Analog\nDD.MM.YYYY,[W],[W],[V]\n${T0},1,1,1\n${T1},2,2,2\n`,
    points: { ...V, w: V.v, x: V.v },
  },
  "a preamble as wide as the data": {
    file: `Kind,Electric,,\nMeter,7,,\nStart,2026-03-13,,\nRead at,v,w,x\n${T0},1,1,1\n${T1},2,2,2\n`,
    points: { ...V, w: V.v, x: V.v },
  },
  "a chosen header line": {
    file: `Time,Channel 1\nRead at,v\n${T0},1\n${T1},2\n`,
    flags: "--header-line 2",
    points: V,
  },
  "a chosen header line far down": {
    file: `${"# a note, of many\n".repeat(1500)}Time,v\n${T0},1\n${T1},2\n`,
    flags: "--header-line 1501",
    points: V,
  },
  "a chosen header line with other names": {
    file: `1,2\nx,y\n${T0},1\n${T1},2\n`,
    flags: "--header-line 2 --header Time,v",
    points: V,
  },
  "summer time in the header": timed("Date-Time (PDT)", "2026-03-13 01:00", "2026-03-13 02:00", {
    says: ["the header's time zone, -07:00, which is a fixed offset"],
  }),
  "values without a header": timed("Time,", `${T0},1`, `${T1},2`, {
    advice: ["--name-columns"],
    points: { ...V, column_2: V.v },
  }),
  "a column that is not wanted": timed("Time,eor", `${T0},eor`, `${T1},eor`, { flags: "--skip-column eor" }),
  "a form that a message suggests": timed("time", "20260313:0800", "20260313:0900", {
    advice: ["--time-format 'yyyyMMdd:HHmm'"],
  }),
  "a pattern of strftime": timed("When", "8h on 072/2026", "9h on 072/2026", { flags: "--time-format '%Hh on %j/%Y'" }),
  "days that fit two orders": timed("Time", "03/04/2026", "04/04/2026", {
    advice: ["--dates dmy"],
    points: at(["2026-04-03T00:00", 1], ["2026-04-04T00:00", 2]),
  }),
};

/** Files that resemble the cases above, and that 0.3.0 already imported correctly. */
export const UNCHANGED: Readonly<Record<string, Case>> = {
  "small ticks in an export": {
    file: "Time,DEVICE.v\n1,NaN\n",
    points: { v: ["1970-01-01T00:00:00.001=NaN"] },
  },
  "small ticks with a unit": timed("Day", "0", "1", {
    flags: "-tp s",
    points: at(["1970-01-01T00:00", 1], ["1970-01-01T00:00:01", 2]),
  }),
  "milliseconds since 1970": timed("ts", "1773388800000", "1773392400000"),
  "the hour of each day's peak": {
    file: "Date,v,Hour\n2026-03-13,1,8\n2026-03-14,2,9\n",
    points: {
      v: ["2026-03-13T00:00=1", "2026-03-14T00:00=2"],
      Hour: ["2026-03-13T00:00=8", "2026-03-14T00:00=9"],
    },
  },
  "the hours of each day": {
    file: "Date,Hours\n2026-03-13,8\n2026-03-14,9\n",
    points: { Hours: ["2026-03-13T00:00=8", "2026-03-14T00:00=9"] },
  },
  "milliseconds from before 1970 until today": {
    file: "ts,v\n-63158400000,1\n-31536000000,2\n0,3\n1773388800000,4\n",
    points: at(["1968-01-01T00:00", 1], ["1969-01-01T00:00", 2], ["1970-01-01T00:00", 3], [T0, 4]),
  },
  "notes with a number": valued(["door open", "12", "checked"], ["'door open'", "'12'", "'checked'"]),
  "marks without numbers": valued(["-", "*"], ["'-'", "'*'"]),
  codes: valued(["007", "12", "15"], ["'007'", "'12'", "'15'"]),
  "labels that look like units": valued(["4A", "5A"], ["'4A'", "'5A'"]),
  "identifiers among numbers": valued(["12", "A7", "15"], ["'12'", "'A7'", "'15'"]),
  "a number that may stand for no value": valued(["1.5", "-9999"], [1.5, -9999]),
  "copies of rows": { file: `Time,v\n${T0},1\n${T0},1\n${T1},2\n`, points: V },
  "a zone that overrides the header": timed("Time (UTC)", T1, "2026-03-13T10:00", { flags: "-tz +01:00" }),
};
