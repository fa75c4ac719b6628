import { expect, it } from "vitest";
import { parse } from "../src/index.ts";

const parsed = (sql: string) => parse(sql, { precision: "ms", zone: "Z" });

it("reads the alias, settings, tags and attributes of a new series", () => {
  const expected = {
    ...{
      kind: "createTimeseries",
      path: "root.a.d.s",
      type: "FLOAT",
      encoding: "CHIMP",
      compression: "ZSTD",
      alias: "t",
    },
    settings: [
      ["LOSS", "SDT"],
      ["COMPDEV", "0.5"],
    ],
    tags: [
      ["unit", "°C"],
      ["hall no", "-7"],
    ],
    attributes: [["from", "2020-01-31"]],
  };
  const lists = `TAGS(unit='°C', "hall no"=-7) ATTRIBUTES(from=2020-01-31)`;
  for (const middle of [
    "(t) WITH DATATYPE=FLOAT, ENCODING=CHIMP, COMPRESSOR=ZSTD, LOSS=SDT, COMPDEV=0.5",
    "(`t`) FLOAT encoding=chimp compression=zstd 'loss'='SDT' 'CompDev'='0.5'",
    "('t') WITH 'datatype'='float', 'encoding'='CHIMP', 'compressor'='ZSTD', loss=SDT, compdev=0.5",
  ])
    expect(parsed(`CREATE TIMESERIES root.a.d.s${middle} ${lists}`)).toEqual(expected);
});

it("tells the series of an aligned device apart", () => {
  expect(
    parsed("CREATE ALIGNED TIMESERIES root.a.d(s(t) INT32 TAGS(a=b, c=d), tags(alias) TEXT, u FLOAT)"),
  ).toMatchObject({
    series: [
      {
        alias: "t",
        tags: [
          ["a", "b"],
          ["c", "d"],
        ],
      },
      { path: "root.a.d.tags", alias: "alias" },
      { path: "root.a.d.u" },
    ],
  });
});

it.each([
  ["RENAME to TO 'b c'", { kind: "rename", from: "to", to: "b c" }],
  [
    "SET a=1, b=x",
    {
      kind: "set",
      pairs: [
        ["a", "1"],
        ["b", "x"],
      ],
    },
  ],
  ["DROP a, 'b'", { kind: "drop", keys: ["a", "b"] }],
  ["ADD TAGS a=1", { kind: "addTags", pairs: [["a", "1"]] }],
  ["ADD ATTRIBUTES a=1", { kind: "addAttributes", pairs: [["a", "1"]] }],
  ["UPSERT ALIAS='a b'", { kind: "upsert", alias: '"a b"' }],
  ["UPSERT TAGS(a=1) ATTRIBUTES(b=2)", { kind: "upsert", tags: [["a", "1"]], attributes: [["b", "2"]] }],
])("reads ALTER TIMESERIES … %s", (clause, alteration) => {
  expect(parsed(`ALTER TIMESERIES root.a.d.s ${clause}`)).toEqual({
    kind: "alterTimeseries",
    path: "root.a.d.s",
    alteration,
  });
});

it.each([
  ["CREATE TIMESERIES root.a.d.s INT32 TAGS(a=1, a=2)", "the key 'a' is given twice"],
  ["CREATE TIMESERIES root.a.d.s(a.b) INT32", "expected a single name"],
  ["CREATE TIMESERIES root.a.d.s INT32 COMPDEVV=1", "neither a data type nor a property"],
  ["ALTER TIMESERIES root.a.*.s DROP a", "1:18"],
  ["ALTER TIMESERIES root.a.d.s UPSERT ALIAS=''", "1:42"],
])("refuses %s", (sql, words) => {
  expect(() => parsed(sql)).toThrow(words);
});
