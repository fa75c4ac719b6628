import { isDeletion, parse, withNecessaryOperators } from "@ringtide/sql";
import { expect, it } from "vitest";

it.each(["a*1.5+b > 1", "in-out*2 > a/(b-c)", "a-1.5 > 0", "(a + b)*2 > 1"])(
  "the shell recognizes a deletion to confirm without the catalog: WHERE %s",
  (condition) => {
    const sql = withNecessaryOperators(`DELETE FROM root.a.*.* WHERE ${condition}`);
    expect(isDeletion(parse(sql, { precision: "ms", zone: "UTC" }))).toBe(true);
  },
);
