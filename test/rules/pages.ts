import { globSync, readFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";

/** What pages name: files of the repository, and headings. */

const ROOT = join(import.meta.dirname, "../..");
const BLOCK = /^```[^\n]*\n([\s\S]*?)^```/gm;

const textOf = (path: string): string => readFileSync(join(ROOT, path), "utf8");
const proseOf = (page: string): string => textOf(page).replace(BLOCK, "");

const FOREIGN = ["node_modules", ".git", ".tsbuild", "dist", "archives"];
const FILES = globSync("**", { cwd: ROOT, exclude: (name) => FOREIGN.includes(name) });
/** Files that readers and programs make, such as the README's example. */
const MADE = Array.from(textOf(".gitignore").matchAll(/^\/(.*[^/\n])$/gm), ([, path = ""]) => path);
/** Each has a slash before it, so that a name is compared with whole parts of a path. */
const PATHS = [...FILES, ...MADE].map((path) => `/${path}`);

export const PAGES = FILES.filter((path) => path.endsWith(".md"));

/** What a path of several parts begins with. */
const FOLDERS = new Set([
  ...["bench", "bin", "conf", "docs", "packages", "proto", "sbin", "scripts", "src", "test"],
  ...globSync("packages/*", { cwd: ROOT }).map((path) => basename(path)),
]);
/** Endings that only files of the repository have. A node's own files have others. */
const SOURCE = /[\w*]\.(?:tsx?|css|mjs|cjs|sh|md|proto|java|go)$/;

/** The words in back quotes, in lines and in blocks, that look like files or folders of the repository. */
function pathsIn(page: string): string[] {
  const quoted = [...textOf(page).matchAll(BLOCK), ...proseOf(page).matchAll(/`([^`\n]+)`/g)];
  const words = quoted.flatMap(([, inside = ""]) => inside.split(/[\s"'()=,;|]+|:\d+/));
  return words.filter((word) => {
    if (/[<>$…]|:\/\/|node_modules|\.(?:crt|key)$/.test(word)) return false;
    // The URLs of the web console begin like the name of its package.
    if (word.startsWith("/console/")) return false;
    // The key of the time in a Shelly message ends like a source file.
    if (word === "params.ts") return false;
    const [first = "", ...others] = word.replace(/^\.?\//, "").split("/");
    return SOURCE.test(word) || (others.length > 0 && FOLDERS.has(first));
  });
}

/**
 * A name may have stars, and may leave out the first folders. A bare one in the README of a package means a file of that
 * package, or a script.
 */
function exists(name: string, page: string): boolean {
  const plain = name.replace(/^\.\/|\/$/g, "").replace(/[.+?]/g, "\\$&");
  const path = new RegExp(`${name.startsWith("/") ? "^" : "/"}${plain.replace(/\*+/g, "[^/]*")}$`);
  const [home] = /^packages\/[^/]+\//.exec(page) ?? [""];
  const isNear = (one: string) => name.includes("/") || one.startsWith(`/${home}`) || one.startsWith("/sbin/");
  return PATHS.some((one) => path.test(one) && isNear(one));
}

/** The files that a page names in back quotes, and that do not exist. */
export const missingFilesOf = (page: string): string[] =>
  Array.from(new Set(pathsIn(page))).filter((name) => !exists(name, page));

/** The names that links use for the headings of a page, as GitHub makes them. */
function headingsOf(page: string): Set<string> {
  const names = new Set<string>();
  for (const [, heading = ""] of proseOf(page).matchAll(/^#+ +(.+)$/gm)) {
    const text = heading.replace(/\[([^\]]*)\]\([^)]*\)/g, "$1").toLowerCase();
    const name = text.replace(/[^\p{L}\p{N} _-]/gu, "").replaceAll(" ", "-");
    let free = name;
    for (let count = 1; names.has(free); count++) free = `${name}-${count}`;
    names.add(free);
  }
  return names;
}

/** The links of a page to headings that do not exist. */
export const missingHeadingsOf = (page: string): string[] =>
  Array.from(proseOf(page).matchAll(/\]\((?!\w+:)([^)#\s]*)#([^)\s]+)\)/g))
    .filter(([, target = "", heading = ""]) => {
      const linked = target === "" ? page : relative(ROOT, join(ROOT, dirname(page), target));
      return linked.endsWith(".md") && !headingsOf(linked).has(heading);
    })
    .map(([, target, heading]) => `${target}#${heading}`);
