import { expect, it } from "vitest";
import { withoutPasswords } from "../src/sql/passwords.ts";

it("saved and shared text has no token", () => {
  const token = `rt_${"5a".repeat(32)}`;
  expect(withoutPasswords(`-- ${token}\nDROP TOKEN rt_line1;`)).toBe("-- rt_***\nDROP TOKEN rt_line1;");
});
