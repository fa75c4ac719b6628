import { expect, it } from "vitest";
import { slowestFiles } from "../support/run/time-report.ts";

it("the summary of a run ends with its ten slowest files, the slowest first", () => {
  const files = Array.from({ length: 20 }, (_, i) => ({ path: `test/${i}.test.ts`, ms: i * 1000 }));
  const [heading, first, ...others] = slowestFiles(files).split("\n");
  expect(heading).toMatch(/slowest files/);
  expect(first).toBe("    19.0 s  10.0 %  test/19.test.ts");
  expect(others.map((line) => line.split("  ").at(-1))).toEqual(
    [18, 17, 16, 15, 14, 13, 12, 11, 10].map((i) => `test/${i}.test.ts`),
  );
});

it("the summary also lists every further file that took 10 s or more", () => {
  const files = Array.from({ length: 30 }, (_, i) => ({ path: `test/${i}.test.ts`, ms: i * 1000 }));
  expect(slowestFiles(files)).toMatch(/test\/10\.test\.ts$/);
});
