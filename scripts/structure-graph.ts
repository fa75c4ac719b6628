import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join, normalize } from "node:path";

/*
 * Generates docs/internals/structure.md, which shows the packages by level and their imports. The edges are the
 * dependencies in the package.json files; the rules on imports and knip check that these match the imports in the source.
 */

const ROOT = join(import.meta.dirname, "..");
const SCOPE = "@ringtide/";
/** Every package imports this one, so its edges would clutter the graph. */
const GROUND = "common";

export const STRUCTURE_PAGE = join(ROOT, "docs/internals/structure.md");

interface Package {
  readonly name: string;
  readonly level: number;
  readonly description: string;
  /** The project's packages that this one imports, lowest level first. */
  readonly imports: readonly string[];
}

function readPackages(): Package[] {
  const levels = JSON.parse(readFileSync(join(ROOT, "scripts/package-levels.json"), "utf8")) as string[][];
  const levelOf = new Map(levels.flatMap((names, level) => names.map((name): [string, number] => [name, level])));
  return Array.from(levelOf, ([name, level]) => {
    const file = join(ROOT, "packages", name, "package.json");
    const { description = "", dependencies = {} } = JSON.parse(readFileSync(file, "utf8")) as {
      readonly description?: string;
      readonly dependencies?: Readonly<Record<string, string>>;
    };
    const imports = Object.keys(dependencies)
      .filter((dependency) => dependency.startsWith(SCOPE))
      .map((dependency) => dependency.slice(SCOPE.length))
      .sort((a, b) => (levelOf.get(a) ?? 0) - (levelOf.get(b) ?? 0) || (a < b ? -1 : 1));
    return { name, level, description, imports };
  });
}

function mermaid(packages: readonly Package[]): string {
  const top = Math.max(...packages.map(({ level }) => level));
  const lines = ["graph TD"];
  for (let level = top; level >= 0; level--) {
    const names = packages.filter((one) => one.level === level).map(({ name }) => name);
    lines.push(`  subgraph L${level}["level ${level}"]`, ...names.map((name) => `    ${name}`), "  end");
  }
  for (const { name, imports } of packages)
    for (const imported of imports) if (imported !== GROUND) lines.push(`  ${name} --> ${imported}`);
  return lines.join("\n");
}

/** Maps each top-level folder or file of a package's source to the others that it imports. */
function importsOfRooms(name: string, rooms: readonly string[]): Map<string, Set<string>> {
  const source = join(ROOT, "packages", name, "src");
  const roomOf = (path: string) => {
    const [room = ""] = normalize(path).split("/");
    return rooms.find((joined) => joined.split("|").includes(room)) ?? room;
  };
  const imports = new Map(rooms.map((room) => [room, new Set<string>()]));
  for (const path of globSync("**/*.{ts,tsx}", { cwd: source })) {
    const room = roomOf(path);
    for (const [, target = ""] of readFileSync(join(source, path), "utf8").matchAll(/from "([.][^"]+)"/g)) {
      const imported = roomOf(join(path, "..", target));
      if (imported !== room) imports.get(room)?.add(imported);
    }
  }
  return imports;
}

/** Renders the imports between a package's folders, omitting edges that a longer path implies. */
function roomGraph(name: string, levels: readonly (readonly string[])[]): string {
  const imports = importsOfRooms(name, levels.flat());
  const reaches = (from: string, to: string): boolean =>
    Array.from(imports.get(from) ?? []).some((next) => next === to || reaches(next, to));
  const label = (room: string) => room.replaceAll(".ts", "").replaceAll("|", " & ");
  const arrows = Array.from(imports, ([room, targets]) =>
    Array.from(targets)
      .filter((to) => !Array.from(targets).some((other) => other !== to && reaches(other, to)))
      .sort()
      .map((to) => `  ${label(room)} --> ${label(to)}`),
  );
  return ["graph TD", ...arrows.flat()].join("\n");
}

function renderRooms(): string {
  const packages = JSON.parse(readFileSync(join(ROOT, "scripts/room-levels.json"), "utf8")) as Record<
    string,
    string[][]
  >;
  return Object.entries(packages)
    .map(([name, levels]) => `### ${name}\n\n\`\`\`mermaid\n${roomGraph(name, levels)}\n\`\`\``)
    .join("\n\n");
}

export function renderStructure(): string {
  const packages = readPackages();
  const rows = packages.map(
    ({ name, level, description, imports }) =>
      `| ${level} | [${name}](../../packages/${name}) | ${description} | ${imports.join(", ")} |`,
  );
  return `# Packages by level

A package may import only packages of lower levels, through their public entry points. \`npm run check\` enforces this,
and that every dependency is declared and used. \`npm run generate -- structure\` generates this page from
\`scripts/package-levels.json\` and the package.json files, and a test checks that it is up to date.

Every package imports \`${GROUND}\`; the graph omits those edges.

\`\`\`mermaid
${mermaid(packages)}
\`\`\`

| level | package | purpose | imports |
|--:|---|---|---|
${rows.join("\n")}

## Folders of the large packages

Folders have levels too (\`scripts/room-levels.json\`). The graphs omit edges that a longer path implies.

${renderRooms()}
`;
}

if (import.meta.main) writeFileSync(STRUCTURE_PAGE, renderStructure());
