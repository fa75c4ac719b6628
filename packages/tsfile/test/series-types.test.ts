import { expect, it } from "vitest";
import { blobBytes, blobText, dateText, isDate, parseDate, SeriesType, seriesTypeOf, typedAs } from "../src/index.ts";

it("accepts only valid calendar dates", () => {
  for (const year of [1000, 1900, 2000, 2024, 2026, 9999])
    for (let monthAndDay = 0; monthAndDay < 1400; monthAndDay++) {
      const date = year * 10_000 + monthAndDay;
      const text = dateText(date);
      const exists = new Date(text).toJSON()?.startsWith(text) === true;
      expect([text, isDate(date), parseDate(text)]).toEqual([text, exists, exists ? date : undefined]);
    }
  expect(["2026/1/2", "0999-12-31", "2026-01/02", "2026-01-02T00:00"].map(parseDate)).toEqual([
    20260102,
    undefined,
    undefined,
    undefined,
  ]);
});

it("writes and reads every byte of a BLOB", () => {
  const bytes = Uint8Array.from({ length: 256 }, (_, i) => i);
  const digits = Buffer.from(bytes).toString("hex");
  expect(blobText(bytes)).toBe(`0x${digits}`);
  expect([blobBytes(`0x${digits}`), blobBytes(`0x${digits.toUpperCase()}`)]).toEqual([bytes, bytes]);
  expect(["cafe", "0xcaf", "0xcafg"].map(blobBytes)).toEqual([undefined, undefined, undefined]);
});

it("splits each type into how it is stored and what it means", () => {
  for (const type of Object.values(SeriesType)) expect(seriesTypeOf(typedAs(type))).toBe(type);
  expect(typedAs(SeriesType.DATE)).toEqual({ type: SeriesType.INT32, meaning: "DATE" });
});
