import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { nameOfPlainNode, PathPattern, plainNode, splitPath, tagNode, tagOfNode } from "../src/index.ts";

const PIECES = [..."aZ7.:%*\"'`\\\n\r\t =,!-/ä😀", "%3A", "%25", "3A", "25", "\\n", "root", "time"];
const text = fc.oneof(
  fc.string({ unit: fc.constantFrom(...PIECES), maxLength: 6 }),
  fc.string({ unit: "binary", maxLength: 6 }),
);

describe("tags in paths", () => {
  it("keeps the spellings that are stored in paths", () => {
    expect(tagNode("host", "web1")).toBe("host:web1");
    expect(tagNode("instance", "10.0.0.7:9100")).toBe('"instance:10.0.0.7:9100"');
    expect(tagNode("a:b%", "5%:")).toBe("a%3Ab%25:5%:");
    expect(["cpu", "42", "root", "time", "*", "a.b", "a:b", "%", "", '"a"', "a\\\n"].map(plainNode)).toEqual([
      "cpu",
      "42",
      "root",
      "time",
      '"*"',
      '"a.b"',
      "a%3Ab",
      "%25",
      "%",
      '"""a"""',
      String.raw`"a\\\n"`,
    ]);
  });

  it("reads any name, key and value back from a path, and takes no name for a tag or a wildcard", () => {
    fc.assert(
      fc.property(text, text, text, (name, key, value) => {
        const path = `root.${plainNode(name)}.${tagNode(key, value)}`;
        const [, plain = "", tag = "", ...rest] = splitPath(path);
        expect([nameOfPlainNode(plain), tagOfNode(plain), tagOfNode(tag), rest]).toEqual([
          name,
          undefined,
          [key, value],
          [],
        ]);
        expect(new PathPattern(path).isExact).toBe(true);
      }),
      { numRuns: 500 },
    );
  });

  it("finds no tag in a name that begins with a colon", () => {
    expect(tagOfNode(":a")).toBeUndefined();
  });
});
