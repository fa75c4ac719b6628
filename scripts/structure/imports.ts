/** Reads which file imports which. It needs only the parser's list of imports, so no syntax tree reaches JavaScript. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseSync } from "oxc-parser";

export interface Import {
  /** Paths are relative to the project. */
  readonly from: string;
  readonly specifier: string;
  /** The imported file, or the specifier if it is not in the project. */
  readonly to: string;
  readonly isType: boolean;
}

interface Manifest {
  readonly exports?: Readonly<Record<string, string>>;
  readonly dependencies?: object;
  readonly optionalDependencies?: object;
  readonly peerDependencies?: object;
}

/** The parser does not list `import("…")` in types, so those and dynamic imports are found in the text. */
const IMPORT_CALL = /(typeof )?\bimport\(\s*"([^"]+)"/g;

export class Project {
  readonly #root: string;
  readonly #manifests = new Map<string, Manifest>();

  constructor(root: string) {
    this.#root = root;
  }

  importsOf(from: string): readonly Import[] {
    const text = readFileSync(join(this.#root, from), "utf8");
    const { module, errors } = parseSync(from, text);
    if (errors.length > 0) throw new Error(`cannot parse ${from}: ${errors[0]?.message}`);
    const onlyTypes = new Map<string, boolean>();
    const add = (specifier: string, isType: boolean) =>
      onlyTypes.set(specifier, isType && onlyTypes.get(specifier) !== false);
    for (const { moduleRequest, entries } of module.staticImports)
      add(moduleRequest.value, entries.length > 0 && entries.every(({ isType }) => isType));
    for (const { moduleRequest, isType } of module.staticExports.flatMap(({ entries }) => entries))
      if (moduleRequest !== null) add(moduleRequest.value, isType);
    for (const [, typeOf, specifier = ""] of text.matchAll(IMPORT_CALL)) add(specifier, typeOf !== undefined);
    return Array.from(onlyTypes, ([specifier, isType]) => ({
      from,
      specifier,
      to: this.#resolve(from, specifier),
      isType,
    }));
  }

  manifestOf(name: string): Manifest {
    let manifest = this.#manifests.get(name);
    if (manifest === undefined) {
      const path = join(this.#root, "packages", name, "package.json");
      manifest = existsSync(path) ? (JSON.parse(readFileSync(path, "utf8")) as Manifest) : {};
      this.#manifests.set(name, manifest);
    }
    return manifest;
  }

  #resolve(from: string, specifier: string): string {
    if (specifier.startsWith(".")) return join(dirname(from), specifier);
    const [, name, subpath] = /^@ringtide\/([^/]+)(.*)$/.exec(specifier) ?? [];
    if (name === undefined) return specifier;
    const entry = `.${subpath}`;
    for (const [key, file] of Object.entries(this.manifestOf(name).exports ?? {}))
      if (key.endsWith("*") ? entry.startsWith(key.slice(0, -1)) : entry === key)
        return join("packages", name, file.replace("*", entry.slice(key.length - 1)));
    throw new Error(`${from} imports ${specifier}, which its package does not export`);
  }
}
