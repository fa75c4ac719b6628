import type { Comparison, Literal } from "@ringtide/sql";
import { columnFromValues, computeStatistics, DataType, type Value } from "@ringtide/tsfile";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { Predicate } from "../src/model.ts";
import { compileBlockTest } from "../src/operators/block-filter.ts";
import { compilePredicate } from "../src/operators/filter.ts";

const { INT32, INT64, FLOAT, DOUBLE, TEXT } = DataType;

const small = fc.integer({ min: -3, max: 3 });
const real = fc.oneof(small, fc.constantFrom(-0, 0.5, 1.1, Number.NaN, Infinity, -Infinity));
const VALUES: readonly (readonly [DataType, fc.Arbitrary<Value>])[] = [
  [INT32, small],
  [INT64, fc.oneof(small.map(BigInt), fc.constantFrom(2n ** 63n - 1n, -(2n ** 63n), 2n ** 53n + 1n))],
  [FLOAT, real.map(Math.fround)],
  [DOUBLE, real],
];

const columns = fc.constantFrom(...VALUES).chain(([type, value]) =>
  fc.array(fc.option(value, { nil: undefined }), { minLength: 1, maxLength: 4 }).map((values) => {
    return columnFromValues(type, values);
  }),
);

const literals: fc.Arbitrary<Literal> = fc.oneof(
  real.map((value) => ({ kind: "decimal", value }) as const),
  fc.oneof(small.map(BigInt), fc.constant(2n ** 53n + 1n)).map((value) => ({ kind: "integer", value }) as const),
);

const leaves: fc.Arbitrary<Predicate> = fc
  .record({
    quantifier: fc.constantFrom("every", "some"),
    comparison: fc.constantFrom<Comparison>("<", "<=", ">", ">=", "=", "!="),
    literal: literals,
    more: fc.array(literals, { maxLength: 2 }),
    negated: fc.boolean(),
    isList: fc.boolean(),
  })
  .map(({ quantifier, comparison, literal, more, negated, isList }) =>
    isList
      ? { kind: "valueIn", series: ["a", "b"], quantifier, literals: [literal, ...more], negated }
      : { kind: "value", series: ["a", "b"], quantifier, comparison, literal },
  );

const predicates: fc.Arbitrary<Predicate> = fc.oneof(
  leaves,
  fc.record({ kind: fc.constantFrom("and", "or"), operands: fc.array(leaves, { minLength: 1, maxLength: 3 }) }),
);

describe("the block filter", () => {
  it("never skips a block with a row that passes", () => {
    fc.assert(
      fc.property(predicates, columns, columns, (predicate, a, b) => {
        const rows = Math.min(...[a, b].map(({ values }) => ("length" in values ? values.length : 0)));
        const find = (name: string) => {
          const index = name === "a" ? 0 : 1;
          return [{ index, type: [a, b][index]?.type ?? TEXT, name }];
        };
        const mask = compilePredicate(predicate, find)({ rows, times: undefined, columns: [a, b] });
        const mayPass = compileBlockTest(
          predicate,
          find,
        )((column) => {
          const tested = [a, b][column];
          return tested && computeStatistics(tested, undefined);
        });
        if (mask.includes(1)) expect(mayPass).toBe(true);
      }),
      { numRuns: 2000 },
    );
  });

  it("skips blocks whose values are all out of bounds or null", () => {
    const find = (name: string) => [{ index: 0, type: DOUBLE, name }];
    const passes = (comparison: Comparison, values: readonly (number | undefined)[]) => {
      const literal = { kind: "decimal", value: 5 } as const;
      const predicate = { kind: "value", series: ["a"], quantifier: "every", comparison, literal } as const;
      return compileBlockTest(predicate, find)(() => computeStatistics(columnFromValues(DOUBLE, values), undefined));
    };
    expect(passes(">", [1, 5])).toBe(false);
    expect(passes(">=", [1, 5])).toBe(true);
    expect(passes("<", [5, 9])).toBe(false);
    expect(passes("=", [6, 9])).toBe(false);
    expect(passes("!=", [undefined])).toBe(false);
  });
});
