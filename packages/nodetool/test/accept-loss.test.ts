import type { LossReport } from "@ringtide/client";
import { expect, it } from "vitest";
import { lossText } from "../src/index.ts";

type GroupLoss = LossReport["groups"][number];

const FILE = "16-0000000000000015.tsfile";
const rows = { measurements: ["s", "t"], from: "2026-12-01T00:00:00.000Z", to: "2026-12-01T00:01:00.000Z", points: 4 };

function linesOf(group: Partial<GroupLoss>): readonly string[] {
  const whole = { group: "data(1,0)", points: 10, wholePoints: 10, losses: [], others: 0 };
  const text = lossText({ file: FILE, groups: [{ ...whole, ...group }] });
  return text.split("\n").filter((line) => !/^[┌├└]/.test(line));
}

it("reports when nothing is lost", () => {
  expect(linesOf({})).toEqual([`${FILE} of data(1,0) has 10 points, and all of them can be recovered`]);
});

it("names devices, series and times, and where older values reappear", () => {
  const losses = [{ device: "root.a.d", rows, showsOlder: true }];
  expect(linesOf({ wholePoints: 6, losses })).toEqual([
    `${FILE} of data(1,0) has 10 points, and 4 of them are lost:`,
    expect.stringMatching(/^│ Device +│ Series +│ From +│ To +│ Points │$/),
    `│ root.a.d │ s, t   │ ${rows.from} │ ${rows.to} │ 4      │`,
    "older values that the lost ones had overwritten will reappear in root.a.d",
  ]);
});

it("reports lost points whose devices are unknown", () => {
  const [, , unknown, ...others] = linesOf({ wholePoints: 0, losses: [{ device: "root.a.d", showsOlder: false }] });
  expect(unknown).toMatch(/^│ root.a.d │ all +│ unknown │ unknown │ unknown │$/);
  expect(others).toEqual([]);
  expect(linesOf({ wholePoints: 0 }).slice(1)).toEqual(["the devices of 10 points can no longer be determined"]);
  expect(linesOf({ wholePoints: 0, losses: [{ device: "root.a.d", rows, showsOlder: false }] }).at(-1)).toBe(
    "the devices of 6 points can no longer be determined",
  );
});
