import { expect, it } from "vitest";
import { assertionTimeMs, slowestFiles } from "../support/run/time-report.ts";

it("the summary of a run ends with its ten slowest files, the slowest first", () => {
  const files = Array.from({ length: 20 }, (_, i) => ({
    path: `test/${i}.test.ts`,
    setupMs: i * 300,
    assertionsMs: i * 700,
  }));
  const [heading, first, ...others] = slowestFiles(files).split("\n");
  expect(heading).toMatch(/slowest files/);
  expect(first).toBe("    19.0 s  10.0 %     5.7 s    13.3 s  test/19.test.ts");
  expect(others.map((line) => line.split("  ").at(-1))).toEqual(
    [18, 17, 16, 15, 14, 13, 12, 11, 10].map((i) => `test/${i}.test.ts`),
  );
});

it("the summary also lists every further file that took 10 s or more", () => {
  const files = Array.from({ length: 30 }, (_, i) => ({
    path: `test/${i}.test.ts`,
    setupMs: i * 300,
    assertionsMs: i * 700,
  }));
  expect(slowestFiles(files)).toMatch(/test\/10\.test\.ts$/);
});

it("the time of assertions excludes hooks and the starts of nodes, and counts concurrent tests once", () => {
  const concurrent = [
    { startTime: 5000, duration: 300 },
    { startTime: 5100, duration: 100 },
    { startTime: 5200, duration: 200 },
  ];
  expect(assertionTimeMs([...concurrent, { startTime: 1000, duration: 900, setupMs: 850 }])).toBe(450);
});
