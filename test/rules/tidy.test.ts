import { existsSync, globSync, readFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { ERRORS } from "@ringtide/common";
import { describe, expect, it } from "vitest";
import { missingFilesOf, missingHeadingsOf, PAGES } from "./pages.ts";

/** Repository rules that no other check covers. */

const ROOT = join(import.meta.dirname, "../..");
const RELATIVE_IMPORT = /(?:from|import)\s*\(?\s*"(\.{1,2}\/[^"]*)"/g;

const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");
const paths = (...patterns: string[]): string[] =>
  globSync(patterns, { cwd: ROOT, exclude: (name) => name === "node_modules" || name === "generated" }).sort();

const SOURCES = paths("packages/*/{src,test,scripts}/**/*.{ts,tsx,css,js}", "{test,bench,scripts}/**/*.ts");
const SCRIPTS = paths("sbin/*.sh").filter((path) => path !== "sbin/lib.sh");

/** `packages/raft` for a path in that package. Elsewhere the first directory of the path. */
function homeOf(path: string): string {
  const [first = "", second = ""] = path.split("/");
  return first === "packages" ? `${first}/${second}` : first;
}

describe("source files", () => {
  it("leave nothing for later", () => {
    const later = new RegExp(["TO", "DO|FIX", "ME"].join(""));
    expect([...SOURCES, ...SCRIPTS].filter((path) => later.test(read(path)))).toEqual([]);
  });

  it("get no further object literals that are spread only to save lines", () => {
    // Lower these numbers when such code is rewritten.
    const count = (some: readonly string[]) => some.flatMap((path) => read(path).match(/\.{3}\{/g) ?? []).length;
    const isProduct = (path: string) => /^packages\/[^/]+\/src\//.test(path);
    const advice = "write the properties directly in the enclosing object";
    expect(count(SOURCES.filter(isProduct)), advice).toBeLessThanOrEqual(99);
    expect(count(SOURCES.filter((path) => !isProduct(path))), advice).toBeLessThanOrEqual(125);
  });

  it("of one package reach another by its name, never by a relative path", () => {
    const crossing = SOURCES.flatMap((path) =>
      Array.from(read(path).matchAll(RELATIVE_IMPORT), ([, target = ""]) =>
        relative(ROOT, join(ROOT, dirname(path), target)),
      )
        .filter((target) => target.startsWith("packages/") && homeOf(target) !== homeOf(path))
        .map((target) => `${path} imports ${target}`),
    );
    expect(crossing).toEqual([]);
  });
});

describe("production code", () => {
  const MACHINE =
    /\b(?:Date\.now|new Date\(\)|Math\.random|performance\.now|setTimeout|setInterval|setImmediate|process\.|Buffer\.|crypto\.)/;
  const ADAPTERS =
    /^packages\/(?:common\/src\/(?:node|conformance)|certs|console|iotdb-files|object-store|parquet|rpc|http|server|program|bulk|shell|cli|nodetool|tables|testkit)\//;
  const production = paths("packages/*/src/**/*.ts").filter((path) => !ADAPTERS.test(path));
  /** The code without comments and texts, which may mention all of this. */
  const codeOf = (path: string) => read(path).replace(/\/\*[\s\S]*?\*\/|\/\/.*|"(?:[^"\\\n]|\\.)*"/g, "");

  it("uses clock, timers, randomness and process only through the ports", () => {
    expect(production.filter((path) => MACHINE.test(codeOf(path)))).toEqual([]);
  });

  it("writes data files without the functions whose results depend on the processor", () => {
    const inexact = /\bMath\.(?:a?(?:sin|cos|tan)h?|atan2|cbrt|exp|expm1|hypot|log(?:1p|2|10)?|pow)\b/;
    expect(paths("packages/{tsfile,engine}/src/**/*.ts").filter((path) => inexact.test(codeOf(path)))).toEqual([]);
  });

  it("asks for the operating system in one place", () => {
    expect(paths("packages/*/src/**/*.ts").filter((path) => /\bprocess\.platform\b/.test(codeOf(path)))).toEqual([
      "packages/common/src/node/platform/platform.ts",
    ]);
  });

  it("has no file above 800 lines", () => {
    const lines = (path: string) => read(path).trimEnd().split("\n").length;
    expect(paths("packages/*/src/**/*.{ts,tsx,css}").filter((path) => lines(path) > 800)).toEqual([]);
  });

  it("writes durations in messages with msText", () => {
    const ownText = /\$\{[^{}]*\b\w*[mM]s\)?\} ms\b/;
    expect(
      paths("packages/*/src/**/*.ts").filter(
        (path) => !/testkit|conformance|^packages\/console/.test(path) && ownText.test(read(path)),
      ),
    ).toEqual([]);
  });

  it("never makes the browser parse text as HTML", () => {
    const sources = paths("packages/console/src/**/*.{ts,tsx}");
    expect(sources.length).toBeGreaterThan(10);
    expect(sources.filter((path) => /(?:inner|outer|Adjacent)HTML/i.test(codeOf(path)))).toEqual([]);
  });

  it("has no promises in the consensus core", () => {
    const raft = production.filter((path) => path.startsWith("packages/raft/"));
    expect(raft.length).toBeGreaterThan(10);
    expect(raft.filter((path) => /\b(?:Promise|async|await)\b/.test(codeOf(path)))).toEqual([]);
  });
});

describe("documentation", () => {
  it("has a README in each package", () => {
    const missing = paths("packages/*/package.json").filter(
      (path) => !existsSync(join(ROOT, dirname(path), "README.md")),
    );
    expect(missing).toEqual([]);
  });

  it("has every error code", () => {
    const page = read("docs/errors.md");
    expect(Object.keys(ERRORS).filter((code) => !page.includes(`\`${code}\``))).toEqual([]);
  });

  it("has every configuration key of the shipped files", () => {
    const page = read("docs/configuration.md");
    const keys = paths("conf/*.properties").flatMap((path) =>
      Array.from(read(path).matchAll(/^(\w+)=/gm), ([, key]) => key),
    );
    expect(keys.length).toBeGreaterThan(0);
    expect(keys.filter((key) => !page.includes(`\`${key}\``))).toEqual([]);
  });

  it("has no page above 600 lines, but for the changelog and generated ones", () => {
    const mayGrow = /^(?:CHANGELOG|docs\/(?:configuration|errors|internals\/structure))\.md$/;
    const written = paths("*.md", "{docs,packages,test}/**/*.md").filter((page) => !mayGrow.test(page));
    expect(written.length).toBeGreaterThan(30);
    expect(written.filter((page) => read(page).trimEnd().split("\n").length > 600)).toEqual([]);
  });

  it("has all pages of the manual in its table of contents", () => {
    const isListed = (page: string) => read(`${dirname(page)}/README.md`).includes(`(${basename(page)})`);
    expect(paths("docs/**/*.md").filter((page) => basename(page) !== "README.md" && !isListed(page))).toEqual([]);
    expect(read("docs/README.md")).toContain("(internals/README.md)");
  });

  it("links only to files that exist", () => {
    const pages = paths("*.md", "docs/**/*.md", "packages/*/README.md");
    const broken = pages.flatMap((page) =>
      Array.from(read(page).matchAll(/\]\((?!\w+:|#)([^)#\s]+)(?:#[^)]*)?\)/g), ([, target = ""]) => target)
        .filter((target) => !existsSync(join(ROOT, dirname(page), target)))
        .map((target) => `${page}: ${target}`),
    );
    expect(broken).toEqual([]);
  });

  it("links only to headings that exist", () => {
    expect(PAGES.flatMap((page) => missingHeadingsOf(page).map((heading) => `${page}: ${heading}`))).toEqual([]);
  });

  it("names only files that exist", () => {
    const today = PAGES.filter((page) => page !== "CHANGELOG.md");
    expect(today.flatMap((page) => missingFilesOf(page).map((name) => `${page}: ${name}`))).toEqual([]);
  });
});
