/** Bundles the web console. `packages/server/src/console/files.ts` serves the result. */
import { globSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { build, type Plugin } from "rolldown";
import { publish, ROOT } from "./bundling.ts";
import { LICENSES_FILE, licensesOf } from "./licenses.ts";

const SOURCES = join(ROOT, "packages/console");
/** The bundle of a checkout. It is not in `dist`, so that `npm pack` and running nodes do not disturb each other. */
export const CHECKOUT_CONSOLE = join(ROOT, ".tsbuild/dist/console");

/** Later style sheets override these. */
const FIRST_STYLES = [
  join(ROOT, "node_modules/uplot/dist/uPlot.min.css"),
  join(SOURCES, "src/ui/base.css"),
  join(SOURCES, "src/ui/parts.css"),
];

/** A page that is loaded on demand has the name of its folder. */
const SCRIPTS = ["app.js", "shared.js", "alerts.js", "dashboards.js", "explorer.js", "import.js", "sql.js"];

function styles(): string {
  const paths = new Set([...FIRST_STYLES, ...globSync(join(SOURCES, "src/**/*.css")).toSorted()]);
  return [...paths].map((path) => readFileSync(path, "utf8")).join("\n");
}

/** Returns the contents by file name. */
async function scripts(plugins: readonly Plugin[]): Promise<Record<string, string>> {
  const { output } = await build({
    input: { app: join(SOURCES, "src/main.tsx") },
    cwd: ROOT,
    platform: "browser",
    tsconfig: false,
    transform: { target: "es2022", jsx: { runtime: "automatic", importSource: "preact" } },
    preserveEntrySignatures: false,
    plugins: [...plugins],
    write: false,
    output: {
      format: "esm",
      minify: true,
      codeSplitting: {
        groups: [
          // The first page loads only this file.
          { name: "app", tags: ["$initial"] },
          // Without this group, each combination of later pages that share code would get a file of its own.
          { name: "shared", minShareCount: 2 },
        ],
      },
      chunkFileNames: ({ name, facadeModuleId }) => `${facadeModuleId ? basename(dirname(facadeModuleId)) : name}.js`,
    },
  });
  const chunks = output.filter((file) => file.type === "chunk");
  for (const { fileName } of chunks)
    if (!SCRIPTS.includes(fileName)) throw new Error(`the node does not serve ${fileName}, only ${SCRIPTS.join(", ")}`);
  return {
    ...Object.fromEntries(chunks.map(({ fileName, code }) => [fileName, code])),
    [LICENSES_FILE]: licensesOf(chunks.flatMap(({ moduleIds }) => moduleIds)),
  };
}

/** Writes each file plain and compressed. Browsers accept Brotli only over HTTPS, so the compression is gzip. */
export async function bundleConsole(directory: string, ...plugins: Plugin[]): Promise<void> {
  const statics = join(SOURCES, "static");
  const files = Object.entries<string | Uint8Array>({
    ...(await scripts(plugins)),
    "app.css": styles(),
    ...Object.fromEntries(readdirSync(statics).map((name) => [name, readFileSync(join(statics, name))])),
  });
  mkdirSync(directory, { recursive: true });
  for (const [name, content] of files) {
    publish(join(directory, `${name}.gz`), gzipSync(content, { level: 9 }));
    publish(join(directory, name), content);
  }
}
