import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import { quotedFor, shellQuoted } from "../src/node/platform/shell.ts";

it("a quoted argument reaches a command unchanged", () => {
  const texts = ["plain.csv", "two words", "it's", '"$HOME"', "`id`", "back\\slash", "*", "a\nb", ""];
  const printed = execFileSync("sh", ["-c", `printf '%s|' ${texts.map(shellQuoted).join(" ")}`], { encoding: "utf8" });
  expect(printed).toBe(`${texts.join("|")}|`);
});

it.each([
  ["C:/data/plain.csv", "C:/data/plain.csv"],
  ["it's $5 & 10%!", `"it's $5 & 10%!"`],
  ["C:\\Program Files (x86)\\", String.raw`"C:\Program Files (x86)\\"`],
  [String.raw`say "a\" > b`, String.raw`"say ""a\\"" > b"`],
  ["a %PATH% b", '"a "%"PATH"%" b"'],
  ["", '""'],
])("cmd.exe gets %s as %s", (argument, quoted) => {
  expect(quotedFor("windows", argument)).toBe(quoted);
});
