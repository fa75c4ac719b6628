import { checksSpeed } from "@ringtide/testkit/testing";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { PathPattern } from "../src/index.ts";

/** `deep`: a `*` at the end stands for any number of nodes. */
interface Meaning {
  readonly prefix: boolean;
  readonly deep: boolean;
}

/** The definition, taken literally: tries every way to distribute the nodes. */
function matchesByDefinition(pattern: readonly string[], path: readonly string[], meaning: Meaning): boolean {
  const [node, ...rest] = pattern;
  if (node === undefined) return meaning.prefix || path.length === 0;
  if (path.length === 0) return false;
  const isMany = node === "**" || (node === "*" && rest.length === 0 && meaning.deep);
  if (!isMany) return fits(node, path[0] ?? "") && matchesByDefinition(rest, path.slice(1), meaning);
  return path.some((_, i) => matchesByDefinition(rest, path.slice(i + 1), meaning));
}

function fits(node: string, name: string): boolean {
  if (!node.startsWith("*") && !node.endsWith("*")) return node === name;
  return node.startsWith("*") ? name.endsWith(node.slice(1)) : name.startsWith(node.slice(0, -1));
}

const nodes = (choices: readonly string[], maxLength: number) =>
  fc.array(fc.constantFrom(...choices), { maxLength }).map((rest) => ["root", ...rest]);

describe("a path pattern", () => {
  it("matches what its definition says", () => {
    fc.assert(
      fc.property(nodes(["a", "ab", "*", "**", "a*", "*b"], 6), nodes(["a", "ab", "b"], 8), (pattern, path) => {
        const compiled = new PathPattern(pattern.join("."));
        expect(compiled.matches(path)).toBe(matchesByDefinition(pattern, path, { prefix: false, deep: true }));
        expect(compiled.matchesPrefixOf(path)).toBe(matchesByDefinition(pattern, path, { prefix: true, deep: true }));
        const fixed = new PathPattern(`${pattern.join(".")}!`);
        const expected = matchesByDefinition(pattern, path, { prefix: false, deep: false });
        expect([fixed.matches(path), fixed.matchesPrefixOf(path)]).toEqual([expected, expected]);
      }),
      { numRuns: 3000 },
    );
  });

  it("is fast for a long path, however many wildcards it has", () => {
    const path = ["root", ...Array.from({ length: 500 }, () => "a")];
    const pattern = new PathPattern(`root.${"**.a.".repeat(200)}b`);
    const startedMs = performance.now();
    expect(pattern.matches(path)).toBe(false);
    if (checksSpeed) expect(performance.now() - startedMs).toBeLessThan(1000);
  });

  it("may have `*` inside of names, in any number", () => {
    const matches = (pattern: string, name: string) =>
      new PathPattern(`root.${pattern}.s`).matches(["root", name, "s"]);
    expect(["d1", "d", "ad1"].map((name) => matches("d*", name))).toEqual([true, true, false]);
    expect(["pump-1-a", "pump-a", "p-a"].map((name) => matches("p*p-*a", name))).toEqual([true, true, false]);
    expect(matches("aba*aba", "ababa")).toBe(false);
    expect(matches("a".repeat(40).replaceAll("a", "a*"), "a".repeat(900))).toBe(true);
    for (const wrong of ["d**", "***", "a.*!b"])
      expect(() => new PathPattern(`root.${wrong}`)).toThrow(/is not a valid path/);
    expect(new PathPattern('root."d*"').isExact).toBe(true);
  });
});
