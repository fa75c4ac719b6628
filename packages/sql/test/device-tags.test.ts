import { expect, it } from "vitest";
import { parse } from "../src/index.ts";
import { errorOf, MS } from "./helpers.ts";

const COPY = "SELECT s INTO root.b.d(s) FROM root.a.d";

it.each([
  ["ALTER DEVICE root.a.* UPSERT TAGS(line='a')", { path: "root.a.*", alteration: { tags: [["line", "a"]] } }],
  ["alter device root.a drop tags(a, 'b c', a);", { alteration: { of: "tags", keys: ["a", "b c"] } }],
  ["ALTER DEVICE TEMPLATE t ADD (s INT32)", { kind: "alterTemplate" }],
  [`${COPY} WITH TAGS`, { copiesTags: true }],
  [`${COPY} WHERE s > 1 WITH TAGS;`, { copiesTags: true }],
  [`${COPY} ALIGN BY DEVICE WITH TAGS`, { copiesTags: true }],
])("parses %s", (sql, statement) => {
  expect(parse(sql, MS)).toMatchObject(statement);
});

it.each([
  ["ALTER DEVICE root.a UPSERT", "TAGS(key=value)"],
  ["ALTER DEVICE root.a UPSERT ALIAS=x", "TAGS(key=value)"],
  ["ALTER DEVICE root.a ADD TAGS a=1", "UPSERT or DROP"],
  ["ALTER DEVICE oven UPSERT TAGS(a=1)", "a path from root"],
  ["SELECT s FROM root.a.d WITH TAGS", "but found 'WITH'"],
  ["SELECT s + 1 INTO root.b.d(s) FROM root.a.d WITH TAGS", "ALTER DEVICE"],
  [`${COPY} ALIGN BY TAGS(k) WITH TAGS`, "ALTER DEVICE"],
  [`CREATE CQ q RESAMPLE EVERY 1h BEGIN ${COPY} WITH TAGS END`, "does not copy tags"],
])("rejects %s", (sql, advice) => {
  expect(errorOf(() => parse(sql, MS)).message).toContain(advice);
});
