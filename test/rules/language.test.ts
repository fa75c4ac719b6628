import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { PAGES } from "./pages.ts";

/** Keeps the project's former private vocabulary out of pages, messages and comments. See "Language" in CONTRIBUTING.md. */

const ROOT = join(import.meta.dirname, "../..");

/** Only words that have no ordinary use here, each with the term to write instead. */
const REPLACEMENTS: Readonly<Record<string, string>> = {
  "clos(?:e|es|ed|ing) (?:a|the|its) memtable": "flush",
  "cut(?:s|ting)? (?:a|the|its) log|logs? (?:is|was|are|be) cut": "truncate",
  "witness(?:es|ed)?": "follower confirmation",
  "flaws?": "unfit reason",
  doubts: "suspect replicas",
  "misfits?": "rejected columns",
  whereabouts: "address book",
  "mend(?:s|ed|ing)?": "repair",
  patience: "retry timeout",
  "(?:the|a|each|every|all|its) doors?": "port, listener",
  "borders?(?!=)": "feed position",
  "centres?": "target cluster",
  anew: "from scratch",
  upkeep: "maintenance",
  "main loop": "event loop",
  "proofs? of life": "liveness report",
  "white lists?": "allowlist",
  "made for (?:Apache )?IoTDB": "IoTDB clients",
  "needs a person": "needs operator action",
};

/** A word that is joined to another by a dot, slash, hyphen or underscore is part of a name, such as a flag or a path. */
const OLD_WORDS = Object.entries(REPLACEMENTS).map(([words, term]) => ({
  pattern: new RegExp(`(?<![\\w./#=-])(?:${words})(?![\\w/-]|\\.\\w)`, "i"),
  term,
}));

const findings = (path: string, texts: readonly string[]): string[] =>
  OLD_WORDS.flatMap(({ pattern, term }) => {
    const found = pattern.exec(texts.join("\n"));
    return found === null ? [] : [`${path}: "${found[0]}"; write: ${term}`];
  });

/** Public names with an old word stay, and are written in back quotes. */
const withoutCode = (text: string): string => text.replace(/^```[\s\S]*?^```|`[^`\n]*`/gm, "");

/** The comments of a source file, and its strings and JSX text of several words. A single word is a value. */
function proseOf(source: string, hasJsx = false): string[] {
  const jsxTexts = (hasJsx && source.match(/(?<=[^=]>|\})[^<>{}=;]+(?=<\/|<\w|\{)/g)) || [];
  const parts = source.matchAll(/(\/\*[\s\S]*?\*\/|\/\/.*)|"(?:[^"\\\n]|\\.)*"|`(?:[^`\\]|\\.)*`/g);
  return Array.from(parts, ([text, comment]) =>
    comment === undefined ? text.replace(/\$\{[^}]*\}?/g, "") : withoutCode(comment),
  )
    .concat(jsxTexts)
    .filter((text) => /\w \w/.test(text));
}

const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");

it("pages use the standard terms", () => {
  const pages = PAGES.filter((page) => !page.startsWith("test/upgrade/versions/"));
  expect(pages.length).toBeGreaterThan(50);
  expect(pages.flatMap((page) => findings(page, [withoutCode(read(page))]))).toEqual([]);
});

it("messages and comments of the source use the standard terms", () => {
  // The strings in the catalog of injected bugs are source code.
  const exclude = ["**/generated/**", "packages/testkit/src/mutations/catalogue/**"];
  const sources = globSync("packages/*/src/**/*.{ts,tsx}", { cwd: ROOT, exclude });
  expect(sources.length).toBeGreaterThan(1000);
  expect(sources.flatMap((path) => findings(path, proseOf(read(path), path.endsWith(".tsx"))))).toEqual([]);
});

it("an old word is found in a message and in a comment, but not in a name", () => {
  const found = (source: string) => findings("a.ts", proseOf(source));
  expect(found('log("the file was mended");')).toEqual(['a.ts: "mended"; write: repair']);
  expect(found("// So it can cut its log.")).toEqual(['a.ts: "cut its log"; write: truncate']);
  expect(findings("a.tsx", proseOf("<p>Start anew, {user}.</p>", true))).toHaveLength(1);
  expect(found('const door = "mending"; // See `door` and --patience-seconds.')).toEqual([]);
});
