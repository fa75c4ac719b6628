import { expect, it } from "vitest";
import { fitted } from "../src/fit.ts";

it("breaks messages between words", () => {
  expect(fitted("one two three four\nfive\n", 9)).toBe("one two\nthree\nfour\nfive\n");
  expect(fitted("a_word_that_is_long x", 9)).toBe("a_word_that_is_long x");
});

it("shows the part of a line around the pointer", () => {
  const line = "0123456789abcdefghij";
  for (let at = 0; at < line.length; at++) {
    const [shown = "", pointer = ""] = fitted(`${line}\n${" ".repeat(at)}^`, 8).split("\n");
    expect(shown).toHaveLength(8);
    expect(shown[pointer.indexOf("^")]).toBe(line[at]);
  }
});
