import { parse } from "@ringtide/sql";
import { expect, it } from "vitest";
import { type NameStyle, nameOf } from "../src/expressions/name.ts";
import { operandsIn } from "../src/expressions/operands.ts";

it.each([
  ["a + 1", "root.d.a + 1"],
  ["a * 1.50 + 1e3", "(root.d.a * 1.50) + 1e3"],
  ["-a", "-root.d.a"],
  ["+a + +b", "root.d.a + root.d.b"],
  ["- (a + b) * 2", "-(root.d.a + root.d.b) * 2"],
  ["((a + 1) * 2 - 1) % 2 + 1.5", "((((root.d.a + 1) * 2) - 1) % 2) + 1.5"],
  ["sum(a) / count(b)", "sum(root.d.a) / count(root.d.b)"],
  ["ABS(a + b)", "ABS(root.d.a + root.d.b)"],
  ["a > 5 AND b <= c OR NOT a = 1.0", "((root.d.a > 5) & (root.d.b <= root.d.c)) | !(root.d.a = 1.0)"],
  ["5 < a", "5 < root.d.a"],
  ["t LIKE 'x%'", "root.d.t LIKE 'x%'"],
  ["a NOT IN (1, 2)", "root.d.a NOT IN (1, 2)"],
  ["a BETWEEN 1 AND b", "root.d.a BETWEEN 1 AND root.d.b"],
  ["a IS NOT NULL", "!(root.d.a IS NULL)"],
  ["CASE WHEN a > 5 THEN 'x' ELSE 'y' END", "CASE WHEN root.d.a > 5 THEN 'x' ELSE 'y' END"],
  ["CASE a WHEN 1 THEN b END", "CASE root.d.a WHEN 1 THEN root.d.b END"],
])("the column of %s is called %s", (item, expected) => {
  expect(nameFor(item, { namesAsTyped: true, namesInShort: false })).toBe(expected);
});

it.each([
  ["((a + 1) * 2 - 1) % 2 + 1.5", "((root.d.a + 1) * 2 - 1) % 2 + 1.5"],
  ["a > 5 AND b <= c AND a + b * 2 > 3", "root.d.a > 5 & root.d.b <= root.d.c & root.d.a + root.d.b * 2 > 3"],
  ["(a > 5 OR b > 5) AND c > 5", "(root.d.a > 5 | root.d.b > 5) & root.d.c > 5"],
  ["a IN (1, 2)", "root.d.a IN (1,2)"],
  ["round(a, 2)", "ROUND(root.d.a,2)"],
  ["cast(a AS INT32)", "CAST(root.d.a AS INT32)"],
  ["substring(t FROM 1 FOR 2)", "SUBSTRING(root.d.t FROM 1 FOR 2)"],
  ["CASE a WHEN 1 THEN b ELSE c END", "CASE WHEN root.d.a = 1 THEN root.d.b ELSE root.d.c END"],
  ["CASE a WHEN 1 THEN b END", "CASE WHEN root.d.a = 1 THEN root.d.b END"],
])("with short names, the column of %s is called %s", (item, expected) => {
  expect(nameFor(item, { namesAsTyped: true, namesInShort: true })).toBe(expected);
});

function nameFor(item: string, style: NameStyle): string | undefined {
  const statement = parse(`SELECT ${item} FROM root.d`, { precision: "ms", zone: "Z" });
  const expression = statement.kind === "select" ? statement.items[0]?.expression : undefined;
  const names =
    expression &&
    operandsIn(expression).map((operand) => {
      if (operand.kind === "series") return `root.d.${operand.path.text}`;
      const [input] = operand.inputs;
      return `${operand.function}(${input?.kind === "series" ? `root.d.${input.path.text}` : ""})`;
    });
  return expression && nameOf(expression, names ?? [], style);
}
