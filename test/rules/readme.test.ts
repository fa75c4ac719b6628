import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

/** Keeps the Chinese README in step with the English one. */

const [ENGLISH, CHINESE] = ["README.md", "README.zh-CN.md"];
const BLOCK = /^```(\w*)\n([\s\S]*?)^```/gm;
/** scripts/figures.ts writes this part of both pages. */
const FIGURES = /<!-- begin of the figures[\s\S]*?<!-- end of the figures -->/;

const read = (page: string): string => readFileSync(join(import.meta.dirname, "../..", page), "utf8");

/** Returns the parts of a page that a translation must not change, in their order. */
function untranslatedOf(text: string) {
  const prose = text.replace(BLOCK, "").replace(FIGURES, "");
  const links = Array.from(prose.matchAll(/\]\(([^)\s]+)\)/g), ([, target = ""]) => target);
  return {
    blocks: Array.from(text.matchAll(BLOCK), ([, language, code = ""]) => ({
      language,
      code: language === "sh" ? code.replace(/ +# .*/g, "") : code,
    })),
    inlineCode: prose.match(/`[^`\n]+`/g) ?? [],
    links: links.filter((target) => target !== ENGLISH && target !== CHINESE),
    outline: prose.match(/^(?:#+|-|\|)(?= )/gm) ?? [],
  };
}

it("both READMEs have the same commands, links and outline", () => {
  const english = untranslatedOf(read(ENGLISH));
  expect(english.blocks[0]).toEqual({ language: "sh", code: "./sbin/quickstart.sh\nnpm cit\n" });
  expect(untranslatedOf(read(CHINESE))).toEqual(english);
});

it("each README links the other", () => {
  expect(read(ENGLISH)).toContain(`](${CHINESE})`);
  expect(read(CHINESE)).toContain(`](${ENGLISH})`);
});

it.each([
  ["a command in a block", "--home /tmp/node4", "--home /tmp/node5"],
  ["an inline command", "quickstart.sh --stop", "quickstart.sh stop"],
  ["a link", "(docs/sql.md)", "(docs/csv.md)"],
])("a change of %s in one README is noticed", (_, from, to) => {
  expect(untranslatedOf(read(CHINESE).replace(from, to))).not.toEqual(untranslatedOf(read(ENGLISH)));
});
