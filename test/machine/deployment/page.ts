import { readFileSync } from "node:fs";
import { PROJECT } from "../../support/scripts.ts";

const BLOCK = /^ *```(\w+)\n([\s\S]*?)^ *```$/gm;

/** A page that a test follows. The commands are read from it, so they cannot become outdated. */
export class Page {
  readonly #path: string;
  readonly #text: string;
  readonly #used = new Set<string>();

  constructor(path: string) {
    this.#path = path;
    this.#text = readFileSync(`${PROJECT}/${path}`, "utf8");
  }

  /** The code blocks of one language below a heading. */
  blocks(heading: string, language = "sh"): string[] {
    const section = this.#text.split(/^## /m).find((part) => part.startsWith(`${heading}\n`));
    const found = [...(section ?? "").matchAll(BLOCK)].filter(([, name]) => name === language);
    if (found.length === 0) throw new Error(`${this.#path} has no block of ${language} below '${heading}'`);
    for (const [block] of found) this.#used.add(block);
    return found.map(([, , text = ""]) => text);
  }

  /** The first line of a block, or else the first inline code, that matches. */
  code(pattern: RegExp): string {
    const lines = [...this.#text.matchAll(BLOCK)].flatMap(([, , text = ""]) => text.split("\n"));
    const inline = Array.from(this.#text.replace(BLOCK, "").matchAll(/`([^`\n]+)`/g), ([, text = ""]) => text);
    const found = [...lines, ...inline].find((text) => pattern.test(text));
    if (found === undefined) throw new Error(`${this.#path} has no code that matches ${pattern}`);
    return found;
  }

  /** The code blocks that `blocks` has not returned. */
  unused(): string[] {
    return [...this.#text.matchAll(BLOCK)].map(([block]) => block).filter((block) => !this.#used.has(block));
  }

  /** The ports in the page's table. */
  ports(): number[] {
    const rows = this.#text.matchAll(/^\| ([\d, ]+) \| /gm);
    return [...rows].flatMap(([, list = ""]) => list.split(",").map(Number)).sort((a, b) => a - b);
  }
}

/** The commands that install the archive for services. */
export const INSTALL_ARCHIVE = new Page("docs/plant.md").blocks("Install")[0] ?? "";
/** The command that then adds the engines of the tables gateway. */
export const INSTALL_ENGINES = `${new Page("docs/install.md").code(/^tar .* ringtide-tables-/)} -C /opt`;
