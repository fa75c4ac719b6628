import { cpSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { type Plugin, rolldown } from "rolldown";
import TABLE from "../programs.json" with { type: "json" };
import { bundlingOf, DIST, publish, ROOT } from "./bundling.ts";
import { bundleConsole } from "./console.ts";
import { writeLicenses } from "./licenses.ts";

const PROGRAMS = join(DIST, "programs");
/** `installation.ts` and the launcher recognize a checkout by this path. */
const CHECKOUT_PROGRAMS = join(ROOT, ".tsbuild/dist/programs");

/** The entry points: the launcher, the programs, and the modules that threads and child processes load. */
const ENTRIES = {
  ringtide: "scripts/launcher.ts",
  ...Object.fromEntries(Object.entries(TABLE).map(([name, { main }]) => [name, main])),
  "compute-worker": "packages/common/src/node/compute-worker.ts",
  "compact-task": "packages/engine/src/writing/compact-task.ts",
  "flush-task": "packages/engine/src/writing/flush-task.ts",
  "aggregate-task": "packages/query/src/replica/pipeline/aggregate-task.ts",
  "parse-task": "packages/ingest/src/lines/parse-task.ts",
  "digest-tasks": "packages/tsfile/src/file/digest-tasks.ts",
  salvage: "packages/tsfile/src/file/salvage.ts",
  "check-segments": "packages/raftlog/src/check-segments.ts",
  "long-statements": "packages/sql/src/long-statements.ts",
  "import-worker": "packages/server/src/console/import/worker.ts",
  "tables-engine": "packages/tables/src/engine/main.ts",
  "tables-catalog": "packages/tables/src/catalog/main.ts",
};

/** The engines of the tables gateway are optional dependencies, with native code and data files of their own. */
const ENGINES = /^@(?:duckdb|electric-sql)\//;

/** Text replacements for modules that locate files by their own URL, so that they find the bundled entry instead. */
const PLACES: Readonly<Record<string, readonly [string | RegExp, string]>> = {
  "packages/tables/src/execution/engines.ts": [/"\.\.\/(engine|catalog)\/main\.ts"/g, '"./tables-$1.js"'],
  "packages/server/src/console/import/thread.ts": ['URL("./worker.ts"', 'URL("./import-worker.js"'],
  "packages/common/src/node/compute.ts": ['URL("./compute-worker.ts"', 'URL("./compute-worker.js"'],
  "packages/engine/src/writing/compact-task.ts": [
    "import.meta.url",
    'new URL("./compact-task.js", import.meta.url).href',
  ],
  "packages/engine/src/writing/flush-task.ts": ["import.meta.url", 'new URL("./flush-task.js", import.meta.url).href'],
  "packages/query/src/replica/pipeline/aggregate-task.ts": [
    "import.meta.url",
    'new URL("./aggregate-task.js", import.meta.url).href',
  ],
  "packages/tsfile/src/file/digest-tasks.ts": ["import.meta.url", 'new URL("./digest-tasks.js", import.meta.url).href'],
  "packages/ingest/src/lines/parse-task.ts": ["import.meta.url", 'new URL("./parse-task.js", import.meta.url).href'],
  "packages/tsfile/src/file/salvage.ts": ["import.meta.url", 'new URL("./salvage.js", import.meta.url).href'],
  "packages/raftlog/src/check-segments.ts": ["import.meta.url", 'new URL("./check-segments.js", import.meta.url).href'],
  "packages/sql/src/long-statements.ts": ["import.meta.url", 'new URL("./long-statements.js", import.meta.url).href'],
};

/** Modules that locate the project's files, and handle the sources and both kinds of bundles themselves. */
const SELF_LOCATING = ["packages/cli/src/installation.ts", "packages/server/src/console/files.ts"].map((path) =>
  join(ROOT, path),
);

const NAMES_ITSELF = /^(?!\s*[/*]).*import[.]meta/m;

/** Maps each script to the command that replaces it in the npm package. */
const COMMANDS: Readonly<Record<string, string>> = Object.fromEntries(
  Object.values(TABLE).flatMap(({ commands }) =>
    Object.entries(commands).map(([command, { script }]) => [script, `ringtide ${command}`]),
  ),
);
const SCRIPT = new RegExp(`(?:sbin/)?(${Object.keys(COMMANDS).join("|").replaceAll(".", "[.]")})`, "g");

function withCommands(text: string): string {
  return text.replace(SCRIPT, (_, script: string) => COMMANDS[script] ?? script);
}

const commands: Plugin = { name: "commands", transform: (code, id) => (isOurs(id) ? withCommands(code) : null) };

function isOurs(id: string): boolean {
  return id.startsWith(`${ROOT}/packages/`);
}

const places: Plugin = {
  name: "places",
  transform(code, id) {
    if (!isOurs(id) || SELF_LOCATING.includes(id)) return null;
    const place = PLACES[id.slice(ROOT.length + 1)];
    const replaced = place === undefined ? null : code.replace(...place);
    if (replaced === null ? NAMES_ITSELF.test(code) : replaced === code)
      throw new Error(`${id} locates files through import.meta, but has no matching entry in PLACES`);
    return replaced;
  },
};

/** Bundles LevelDB's binding separately, because it looks for its native library next to its own file. */
async function bundleLevelDb(directory: string): Promise<string[]> {
  const from = join(ROOT, "node_modules/classic-level");
  const build = await rolldown(bundlingOf({ leveldb: join(from, "binding.js") }));
  const { output } = await build.write({ dir: directory, format: "cjs", entryFileNames: "[name].cjs" });
  await build.close();
  cpSync(join(from, "prebuilds"), join(directory, "prebuilds"), {
    recursive: true,
    filter: (path) => !/win32-ia32|android/.test(path),
  });
  return output[0].moduleIds;
}

/** `binding` is the path of LevelDB's binding, relative to the bundles. */
function levelDbAt(binding: string): Plugin {
  return {
    name: "leveldb",
    resolveId: (id, importer) =>
      id === "./binding" && importer?.includes("/classic-level/") ? { id: binding, external: true } : null,
  };
}

/** Bundles the entries and returns the IDs of the included modules. */
async function bundle(
  entries: Readonly<Record<string, string>>,
  directory: string,
  ...plugins: Plugin[]
): Promise<string[]> {
  const build = await rolldown({
    ...bundlingOf(entries, places, ...plugins),
    external: ENGINES,
    makeAbsoluteExternalsRelative: false,
  });
  // Chunks keep their names, so that a rebuild replaces them instead of adding to them.
  const { output } = await build.generate({
    format: "esm",
    minifyInternalExports: false,
    chunkFileNames: "_[name].js",
  });
  await build.close();
  const chunks = output.filter((file) => file.type === "chunk");
  mkdirSync(directory, { recursive: true });
  for (const { fileName, code } of chunks) publish(join(directory, fileName), code);
  return chunks.flatMap(({ moduleIds }) => moduleIds);
}

/** Bundles the programs of a checkout, because they then start in less than half the time. Tests use `failpoints`. */
export async function bundleCheckoutPrograms(): Promise<void> {
  const entries = { ...ENTRIES, failpoints: "packages/testkit/src/failpoints/main.ts" };
  await bundle(entries, CHECKOUT_PROGRAMS, levelDbAt("../../../node_modules/classic-level/binding.js"));
}

/** Writes the programs behind the command `ringtide`, and the console. */
export async function bundlePrograms(): Promise<void> {
  const modules = [
    ...(await bundleLevelDb(PROGRAMS)),
    ...(await bundle(ENTRIES, PROGRAMS, levelDbAt("./leveldb.cjs"), commands)),
  ];
  writeLicenses(PROGRAMS, modules);
  await bundleConsole(join(DIST, "console"), commands);
}
