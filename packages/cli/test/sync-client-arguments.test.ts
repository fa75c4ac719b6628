import { expect, it } from "vitest";
import { readArguments } from "../src/sync-client/arguments.ts";

it("rejects a --resend range that ends before it begins", () => {
  const rangeFrom = (from: string, to: string) =>
    readArguments(["--resend", "root.a", "-st", from, "-et", to]).resent?.rangeIn("ms");
  expect(rangeFrom("1", "1")).toEqual({ from: 1n, to: 1n });
  expect(() => rangeFrom("2026-01-02", "2026-01-01")).toThrow("-et is before -st");
});

it("accepts boolean flags with or without a value, and with dashes or underscores", () => {
  const tlsOf = (...flags: string[]) => {
    const { tls, tlsUnverified, syncDeletes } = readArguments(flags).config;
    return { tls, tlsUnverified, syncDeletes };
  };
  const initial = { tls: false, tlsUnverified: false, syncDeletes: true };
  expect(tlsOf()).toEqual(initial);
  for (const flags of [["--tls"], ["--tls", "true"], ["--tls=true"], ["--once", "--tls", "--from-start"]])
    expect(tlsOf(...flags)).toEqual({ ...initial, tls: true });
  expect(tlsOf("--tls-unverified", "--sync_deletes", "false")).toEqual({
    ...initial,
    ...{ tlsUnverified: true, syncDeletes: false },
  });
  expect(() => tlsOf("--user")).toThrow("--user needs a value");
});

it.each([
  ["1780028800", "looks like seconds"],
  ["20261228", "write 2026-12-28"],
  ["2026", "write 2026-01-01"],
  ["28.12.2026", "write the date as 2026-12-28"],
])("refuses the start time %s", (from, advice) => {
  expect(() => readArguments(["--resend", "root.a", "-st", from]).resent?.rangeIn("ms")).toThrow(advice);
});
