import { RingtideError } from "@ringtide/common";
import { expect, it } from "vitest";
import { parse, warningBefore } from "../src/index.ts";

function warning(sql: string, query: Parameters<typeof warningBefore>[2]): Promise<string | undefined> {
  return warningBefore(parse(sql, { precision: "ms", zone: "UTC" }), sql, query);
}

it("a confirmation has the counts and notes of EXPLAIN", async () => {
  const explained = async () => ({ rows: [[2n, 4n, 1200n, true]], notes: ["none has a tag k"] });
  expect(await warning("DELETE FROM root.a WHERE TAGS(k) != 'a' AND time < 5", explained)).toBe(
    "This deletes a time range of 4 series with these tags at and below root.a (2 devices, 1,200 points). Note: none has a tag k.",
  );
});

it("a confirmation counts only series if the node has no EXPLAIN DELETE", async () => {
  const olderNode = async (sql: string) => {
    if (sql.startsWith("EXPLAIN")) throw new RingtideError("SQL_SYNTAX", "expected SELECT");
    return { rows: sql.startsWith("COUNT") ? [[2]] : [["root.a.d.s"], ["root.a.e.s"]], notes: [] };
  };
  expect(await warning("DELETE FROM root.a", olderNode)).toBe(
    "This deletes every point of 2 series at and below root.a.",
  );
});

it.each([
  ["DELETE FROM root.a WHERE time < now()", [2n, 2n, 2n, true], true],
  ["DELETE FROM root.a WHERE time < now()", [2n, 2n, 0n, true], false],
  ["DELETE FROM root.a WHERE time < now()", [1n, 1n, 1000n, true], false],
  ["DELETE FROM root.a WHERE time < now()", [1n, 1n, 1001n, true], true],
  ["DELETE FROM root.a WHERE time < now()", [100_000n, 100_000n, 0n, false], true],
  ["DELETE TIMESERIES root.a.**", [2n, 2n, 0n, true], true],
  ["DROP DATABASE root.a", [1n, 1n, 1001n, true], true],
])("the size decides whether %s is confirmed: %s", async (sql, counts, isConfirmed) => {
  expect((await warning(sql, async () => ({ rows: [counts], notes: [] }))) !== undefined).toBe(isConfirmed);
});

it("a deletion is confirmed if one series has too many points to count them in time", async () => {
  const slowNode = async (sql: string) => {
    if (sql.startsWith("EXPLAIN")) throw new RingtideError("QUERY_TIMEOUT", "the query took longer than 5 s");
    return { rows: sql.startsWith("COUNT") ? [[1]] : [["root.a.d.s"]], notes: [] };
  };
  expect(await warning("DELETE FROM root.a WHERE time < now()", slowNode)).toBe(
    "This deletes a time range of 1 series at and below root.a.",
  );
});
