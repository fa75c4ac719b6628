import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import { shellQuoted } from "../src/shell-quoting.ts";

it("a quoted argument reaches a command unchanged", () => {
  const texts = ["plain.csv", "two words", "it's", '"$HOME"', "`id`", "back\\slash", "*", "a\nb", ""];
  const printed = execFileSync("sh", ["-c", `printf '%s|' ${texts.map(shellQuoted).join(" ")}`], { encoding: "utf8" });
  expect(printed).toBe(`${texts.join("|")}|`);
});
