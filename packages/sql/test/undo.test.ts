import { expect, it } from "vitest";
import { complete, parse } from "../src/index.ts";
import { errorOf, MS } from "./helpers.ts";

it("UNDO DELETION takes numbers and ranges, or one number and a target", () => {
  expect(parse("undo deletion 17, 20 to 40", MS)).toMatchObject({
    ranges: [
      { first: 17, last: 17 },
      { first: 20, last: 40 },
    ],
  });
  expect(parse("UNDO DELETION 17 INTO root.x", MS)).toMatchObject({ kind: "undoDeletion", into: "root.x" });
  expect(complete("UNDO DELETION 1 ").keywords).toEqual(["INTO", "TO"]);
});

it.each(["", "0", "1.5", "5 TO 4", "1, 2 INTO root.x", "1 TO 2 INTO root.x", "1 INTO root.*", "1 INTO root"])(
  "UNDO DELETION %s is rejected",
  (rest) => {
    expect(errorOf(() => parse(`UNDO DELETION ${rest}`, MS)).code).toMatch(/^SQL_|^PATH_INVALID/);
  },
);

it("the keywords remain valid names", () => {
  expect(parse("SELECT undo, purge AS deletion FROM root.undo WHERE deletions > 1", MS).kind).toBe("select");
});
