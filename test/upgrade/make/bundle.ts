import { globSync, readFileSync } from "node:fs";
import { rolldown } from "rolldown";

const ENTRY = "\0entry";
const WORKER_URL = 'new URL("./compute-worker.ts", import.meta.url)';

/** Native packages are not bundled. A bundle loads them from the node_modules of the project that runs it. */
const isExternal = (id: string) => /^(node:|classic-level|@node-rs\/)/.test(id) || id.endsWith(".node");

/** Bundles `entry` with everything that it imports into one minified file. `edit` can change each module. */
async function bundle(
  checkout: string,
  entry: string,
  edit: (code: string, id: string) => string | undefined = () => undefined,
): Promise<string> {
  const build = await rolldown({
    input: ENTRY,
    cwd: checkout,
    platform: "node",
    external: isExternal,
    plugins: [
      {
        name: "entry",
        resolveId: (id) => (id === ENTRY ? id : undefined),
        load: (id) => (id === ENTRY ? entry : undefined),
        transform: edit,
      },
    ],
  });
  const { output } = await build.generate({ format: "esm", minify: true, codeSplitting: false });
  await build.close();
  if (output.length > 1) throw new Error(`the bundle has ${output.length} files, not one`);
  return output[0].code;
}

/** The modules with functions that worker threads load by name. */
function taskModules(checkout: string): string[] {
  const sources = globSync(`${checkout}/packages/*/src/**/*.ts`).sort();
  return sources.filter((path) => readFileSync(path, "utf8").includes("module: import.meta.url"));
}

/**
 * Bundles the program of a node, which takes the arguments of start-node.sh. Worker threads run the same file, and also
 * load their tasks from it.
 */
export function bundleNode(checkout: string): Promise<string> {
  const compute = `${checkout}/packages/common/src/node/compute.ts`;
  if (!readFileSync(compute, "utf8").includes(WORKER_URL)) throw new Error(`${compute} starts its threads otherwise`);
  const entry = `
    import { isMainThread } from "node:worker_threads";
    import { runProgram } from "${checkout}/packages/server/src/program.ts";
    ${taskModules(checkout)
      .map((module) => `export * from "${module}";`)
      .join("\n")}
    if (isMainThread) runProgram(process.argv.slice(2));
    else await import("${checkout}/packages/common/src/node/compute-worker.ts");
  `;
  return bundle(checkout, entry, (code, id) =>
    id === compute ? code.replace(WORKER_URL, "new URL(import.meta.url)") : undefined,
  );
}

/** Bundles the client library with all exports of its package. */
export function bundleClient(checkout: string): Promise<string> {
  return bundle(checkout, `export * from "${checkout}/packages/client/src/index.ts";`);
}

/** Bundles the program of import-csv.sh. */
export function bundleImportCsv(checkout: string): Promise<string> {
  return bundle(checkout, `import "${checkout}/packages/cli/src/import-csv/main.ts";`);
}
