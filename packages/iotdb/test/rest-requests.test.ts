import { RingtideError } from "@ringtide/common";
import { amount, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { encodeBlock, NEWEST_ENCODER_VERSION, tabletBatches, valuesIn } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { Fields } from "../src/rest/fields.ts";
import type { Insert } from "../src/rest/layouts.ts";
import { readRecordsRequest } from "../src/rest/records-request.ts";
import { readTabletRequest } from "../src/rest/tablet-request.ts";

function finish<T>(steps: Generator<void, T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

const tablet = (body: string): Insert => finish(readTabletRequest(finish(Fields.of(body)), false));
const records = (body: string): Insert => finish(readRecordsRequest(finish(Fields.of(body)), false));

/** Decodes the values as a tablet and as records, which must agree. A rejected value is null. */
function decoded(type: string, values: readonly string[]): unknown[] {
  const times = values.map((_, i) => i);
  const each = (text: string) => values.map(() => text).join();
  const asTablet = tablet(
    `{"values":[[${values}]],"device":"root.a.d","timestamps":[${times}],"measurements":["s"],"data_types":["${type}"]}`,
  );
  const asRecords = records(
    `{"devices":[${each('"root.a.d"')}],"timestamps":[${times}],"measurements_list":[${each('["s"]')}],
      "data_types_list":[${each(`["${type}"]`)}],"values_list":[${values.map((value) => `[${value}]`)}]}`,
  );
  const valuesOf = ({ lots }: Insert) =>
    lots.flatMap((lot) => lot.columns()).flatMap(({ columns }) => columns.flatMap(valuesIn));
  expect(valuesOf(asRecords)).toEqual(valuesOf(asTablet).filter((value) => value !== null));
  expect(asRecords.rejected.count).toBe(asTablet.rejected.count);
  return valuesOf(asTablet);
}

it.each<[string, string, unknown[]]>([
  [
    "INT64",
    '9223372036854775807 -9223372036854775808 "9007199254740993"',
    [2n ** 63n - 1n, -(2n ** 63n), 2n ** 53n + 1n],
  ],
  ["INT64", "-1 -4294967297 5.0 1e3 9007199254740993.0", [-1n, -4294967297n, 5n, 1000n, 2n ** 53n + 1n]],
  ["INT64", '9223372036854775808 1.5 1.00000000000000000001 true "x" NaN', [null, null, null, null, null, null]],
  ["int32", '2147483647 2147483648 "-7" null', [2147483647, null, -7, null]],
  ["FLOAT", '0.1 1e39 "2.5" true', [Math.fround(0.1), null, 2.5, null]],
  ["DOUBLE", '-0.0 NaN "NaN" 1e999 -Infinity ""', [-0, Number.NaN, Number.NaN, null, null, null]],
  ["BOOLEAN", 'true 0 1 "FALSE" 2', [true, false, true, false, null]],
  ["TEXT", String.raw`"a\"]\\" "\u00e4😀\n" 1.50 "\ud800"`, ['a"]\\', "ä😀\n", "1.50", null]],
  ["DATE", '20261231 "2026-02-28" 20260230', [20261231, 20260228, null]],
  ["BLOB", '"ä"', ["0xc3a4"]],
])("%s converts %s without loss, or rejects it", (type, values, expected) => {
  expect(decoded(type, values.split(" "))).toEqual(expected);
});

it("reads every decimal as JSON.parse does", () => {
  const random = new SeededRandom(SEED);
  const texts = Array.from({ length: amount(5000, 100_000) }, () =>
    (random.between(-1, 1) * 10 ** (random.below(40) - 20)).toPrecision(1 + random.below(20)),
  );
  expect(decoded("DOUBLE", texts)).toEqual(texts.map((text) => JSON.parse(text)));
});

const BODIES = [
  [
    tablet,
    String.raw`{"deviceId":"root.a.d","timestamps":[1,1700000000000000001,-3],"measurements":["a","b","c","e","f"],
     "dataTypes":["INT64","DOUBLE","TEXT","BOOLEAN","DATE"],"isAligned":true,"other":{"x":["]"]},
     "values":[[1,null,"3"],[1.5,-2e3,NaN],["\"","\u00e4",null],[true,false,0],[20260101,"2026-01-02",null]]}`,
  ],
  [
    records,
    String.raw`{"devices":["root.a.d","root.a.e","root.a.d"],"timestamps":[1,2,3],"is_aligned":false,
     "measurements_list":[["a","b"],["a","b"],["c"]],"data_types_list":[["INT32","FLOAT"],["INT32","BLOB"],["STRING"]],
     "values_list":[[1,2.5],[null,"x\\"],["ä"]]}`,
  ],
] as const;
const PIECES = [...'[]{}",:\\-.e09 `\0\ud800', "null", "[]", "1e400", "99999999999999999999", "\\ud800", "true"];

function mutated(body: string, random: SeededRandom): string {
  let text = body;
  for (let left = 1 + random.below(3); left > 0; left--) {
    const [at, from] = [random.below(text.length), random.below(text.length)];
    const piece = random.pick(["", random.pick(PIECES), text.slice(from, from + random.below(12))]);
    text = text.slice(0, at) + piece + text.slice(at + random.below(3));
  }
  return random.chance(0.05) ? text.slice(0, random.below(text.length)) : text;
}

it(`a mutated body gives rows that can be encoded, or an error that blames the input (seed ${SEED})`, () => {
  const random = new SeededRandom(SEED);
  const outcomes = new Set<string>();
  for (let left = amount(4000, 200_000); left > 0; left--) {
    const [read, body] = random.pick(BODIES);
    const text = mutated(body, random);
    let insert: Insert;
    try {
      insert = read(text);
    } catch (error) {
      if (!(error instanceof RingtideError) || error.spec.judges !== "input") throw new Error(text, { cause: error });
      outcomes.add(error.code);
      continue;
    }
    for (const { times, columns } of insert.lots.flatMap((lot) => lot.columns()))
      for (const batch of tabletBatches(times, columns)) encodeBlock(batch, NEWEST_ENCODER_VERSION);
    outcomes.add(insert.rejected.count > 0 ? "partly" : "wholly");
  }
  expect([...outcomes]).toEqual(expect.arrayContaining(["REQUEST_INVALID", "TABLET_SHAPE", "partly", "wholly"]));
});
