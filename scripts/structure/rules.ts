/** The rules on imports. They also apply to imports of types. */
import { isBuiltin } from "node:module";
import LEVELS from "../package-levels.json" with { type: "json" };
import FOLDER_LEVELS from "../room-levels.json" with { type: "json" };
import { type Import, Project } from "./imports.ts";

export interface Violation {
  readonly rule: string;
  readonly from: string;
  readonly to: string;
}

/**
 * Code that may import `node:` modules. All other code uses the environment interfaces, so that it can be simulated.
 * `secrets.ts` only derives keys, which is deterministic.
 */
const ADAPTERS =
  /^packages\/((common\/src\/node|backup|iotdb-files|object-store|parquet|rpc|http|server|program|bulk|shell|cli|nodetool|tables|testkit)\/|iotdb\/src\/endpoint\.ts$|ingest\/src\/mqtt\/endpoint\.ts$|cluster\/src\/formation\/secrets\.ts$)/;

/** Returns a file's package and, for source files, the folder or file directly in `src`. */
function placeOf(path: string): { readonly name: string | undefined; readonly folder: string | undefined } {
  const [, name, folder] = /^packages\/([^/]+)\/(?:src\/([^/]+))?/.exec(path) ?? [];
  return { name, folder };
}

function levelOf(name: string): number {
  return LEVELS.findIndex((names) => names.includes(name));
}

/** Folders joined by "|" may import each other. Entry points, and the folders of small packages, have no level. */
function mayImportFolder(name: string, from: string, to: string): boolean {
  const levels = (FOLDER_LEVELS as Record<string, string[][]>)[name] ?? [];
  const has = (folder: string) => (group: string) => group.split("|").includes(folder);
  const level = levels.findIndex((groups) => groups.some(has(from)));
  const own = levels[level]?.find(has(from));
  return own === undefined || [own, ...levels.slice(0, level).flat()].some(has(to));
}

function isDeclared(project: Project, name: string, specifier: string): boolean {
  const { dependencies, optionalDependencies, peerDependencies } = project.manifestOf(name);
  const library = specifier.split("/", specifier.startsWith("@") ? 2 : 1).join("/");
  return library in { ...dependencies, ...optionalDependencies, ...peerDependencies };
}

function brokenRule(project: Project, { from, to, specifier, isType }: Import): string | undefined {
  const source = placeOf(from);
  const target = placeOf(to);
  if (source.name === undefined) return undefined;
  const isRelative = specifier.startsWith(".");
  if (isRelative && target.name !== source.name && target.folder !== undefined && !/\/src\/(index|main)\.ts$/.test(to))
    return "other packages are imported through their exports";
  if (source.folder === undefined) return undefined;
  if (isBuiltin(specifier)) return ADAPTERS.test(from) ? undefined : "only adapters and programs import node: modules";
  if (target.name === source.name) {
    if (source.name === "client" && source.folder !== "internal" && target.folder === "internal")
      return "the client library imports no internal code";
    const isAllowed = target.folder === undefined || mayImportFolder(source.name, source.folder, target.folder);
    return isAllowed ? undefined : "a folder imports only folders of lower levels";
  }
  if (!isRelative && !isDeclared(project, source.name, specifier)) return "a package declares its dependencies";
  if (target.name === undefined) return undefined;
  if (levelOf(target.name) >= levelOf(source.name)) return "a package imports only packages of lower levels";
  return source.name === "console" && !isType ? "the console imports only types from other packages" : undefined;
}

function cyclesIn(imports: ReadonlyMap<string, readonly Import[]>): readonly Violation[] {
  const cycles: Violation[] = [];
  const finished = new Set<string>();
  const path: string[] = [];
  const visit = (file: string): void => {
    if (finished.has(file)) return;
    path.push(file);
    for (const { to } of imports.get(file) ?? []) {
      const start = path.indexOf(to);
      if (start < 0) visit(to);
      else cycles.push({ rule: "imports form no cycle", from: file, to: path.slice(start).join(" → ") });
    }
    path.pop();
    finished.add(file);
  };
  for (const file of imports.keys()) visit(file);
  return cycles;
}

export function violationsOf(root: string, files: readonly string[]): readonly Violation[] {
  const project = new Project(root);
  const imports = new Map(files.map((file) => [file, project.importsOf(file)]));
  const violations = [...imports.values()].flat().flatMap((one) => {
    const rule = brokenRule(project, one);
    return rule === undefined ? [] : [{ rule, from: one.from, to: one.to }];
  });
  return [...violations, ...cyclesIn(imports)];
}
