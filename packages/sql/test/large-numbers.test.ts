import { expect, it } from "vitest";
import { errorOf, tree } from "./helpers.ts";

/** Kind and value of a literal, without the typed text. */
const literalOf = (text: string) => {
  const rows = tree(`INSERT INTO root.h.d(time, v) VALUES (1, ${text})`)["rows"] as { values: { text?: string }[] }[];
  const { text: _, ...literal } = rows[0]?.values[0] ?? {};
  return literal;
};

it("a whole number beyond signed 64 bits is a decimal", () => {
  expect(literalOf("271840880000000000000000")).toEqual({ kind: "decimal", value: 2.7184088e23 });
  expect(literalOf("-271840880000000000000000")).toEqual({ kind: "decimal", value: -2.7184088e23 });
  expect(literalOf("9223372036854775808")).toEqual({ kind: "decimal", value: 2 ** 63 });
  expect(literalOf("9223372036854775807")).toEqual({ kind: "integer", value: 2n ** 63n - 1n });
  expect(literalOf("-9223372036854775808")).toEqual({ kind: "integer", value: -(2n ** 63n) });
  expect(literalOf(`${"0".repeat(400)}7`)).toEqual({ kind: "integer", value: 7n });
  expect(tree("SELECT v FROM root.h WHERE v < 271840880000000000000000")).toMatchObject({
    where: ["<", "v", { kind: "decimal", value: 2.7184088e23 }],
  });
});

it("a number that rounds to the INT64 minimum can be stored, but not compared: it would equal a greater number", () => {
  expect(literalOf("-9223372036854775809")).toEqual({ kind: "decimal", value: -(2 ** 63) });
  const comparison = (text: string) => tree(`SELECT v FROM root.h WHERE v = ${text}`);
  expect(errorOf(() => comparison("-9223372036854775809"))).toMatchObject({ code: "VALUE_OUT_OF_RANGE" });
  expect(comparison("-9223372036854775808")).toMatchObject({ where: ["=", "v", { kind: "integer" }] });
});

it("a number beyond DOUBLE is refused, and so is a time beyond 64 bits", () => {
  expect(errorOf(() => literalOf("9".repeat(400)))).toMatchObject({ code: "VALUE_OUT_OF_RANGE" });
  const time = "INSERT INTO root.h.d(time, v) VALUES (9223372036854775808, 1)";
  expect(errorOf(() => tree(time))).toMatchObject({ code: "TIME_OUT_OF_RANGE" });
});
