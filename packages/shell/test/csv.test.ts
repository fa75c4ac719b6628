import { checksSpeed } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { csvPrinter } from "../src/csv.ts";
import { Printed } from "./support.ts";

function csvOf(
  values: readonly (string | number | null)[],
  changes: { forSpreadsheets?: boolean; width?: number } = {},
) {
  let text = "";
  const { style } = new Printed().options("csv", changes);
  const printer = csvPrinter(["Time", "=name"], true, style, (piece) => {
    text += piece;
  });
  for (const value of values) printer.row(["-000001-01-01T00:00:00.000Z", value]);
  return text.replaceAll("-000001-01-01T00:00:00.000Z,", "");
}

const FORMULAS = ['=HYPERLINK("http://x")', "+1", "-1+1", "@SUM(A1)", "\t=1", "\r=1", " =1", "＝1+1", "-5 °C"];

const protectedOf = (values: readonly (string | number | null)[]) => csvOf(values, { forSpreadsheets: true });

it("has every text as it is stored", () => {
  expect(csvOf([...FORMULAS, "a;=1"])).toBe(
    `Time,=name\n"=HYPERLINK(""http://x"")"\n+1\n-1+1\n@SUM(A1)\n\t=1\n"\r=1"\n =1\n＝1+1\n-5 °C\na;=1\n`,
  );
});

it("escapes strings that a spreadsheet would treat as formulas", () => {
  expect(protectedOf(FORMULAS)).toBe(
    [
      "Time,'=name",
      '"\'=HYPERLINK(""http://x"")"',
      "'+1",
      "'-1+1",
      "'@SUM(A1)",
      "'\t'=1",
      "\"'\r'=1\"",
      "' =1",
      "'＝1+1",
      "'-5 °C",
      "",
    ].join("\n"),
  );
});

it("also escapes after the delimiters of other locales, which quotes do not protect", () => {
  expect(protectedOf(["a;=1+1", 'a;"=1&"', "a\n- b", "a\t\tb; c"])).toBe(
    `Time,'=name\na;'=1+1\n"a;""'=1&"""\n"a\n'- b"\na\t\tb; c\n`,
  );
});

it("leaves numbers and other strings unchanged for spreadsheets", () => {
  const plain = ["a=b", "x-1", "'quoted'", "-12.5", "-1e-7", "-Infinity", "<script>", "$(x) `x` %n", -1.5];
  expect(protectedOf(plain)).toBe(`Time,'=name\n${plain.join("\n")}\n`);
});

it("takes time in proportion to the text", () => {
  const startMs = performance.now();
  // Quadratic time would exceed the hang limit.
  expect(protectedOf(["\n".repeat(2_000_000), " ".repeat(2_000_000)]).length).toBeGreaterThan(4_000_000);
  if (checksSpeed) expect(performance.now() - startMs).toBeLessThan(5000);
});
