import { existsSync, readFileSync } from "node:fs";
import { resolve } from "node:path";

const isBundled = import.meta.filename.endsWith(".js");
/** The installed package has its bundles in `dist/programs`, and a checkout in `.tsbuild/dist/programs`. */
const isInstalled = isBundled && !import.meta.url.includes("/.tsbuild/dist/programs/");

/** The root of the checkout or of the installed package. Both have `bin` and `conf`. */
export const HOME = resolve(import.meta.dirname, isInstalled ? "../.." : "../../..");

export const LAUNCHER = isBundled ? `${import.meta.dirname}/ringtide.js` : `${HOME}/scripts/launcher.ts`;
export const NODE_PROGRAM = isBundled ? `${import.meta.dirname}/node.js` : `${HOME}/packages/server/src/main.ts`;
export const TABLES_PROGRAM = isBundled
  ? `${import.meta.dirname}/tables.js`
  : `${HOME}/packages/cli/src/tables/main.ts`;

/** Whether an optional dependency is installed. */
export function hasPackage(name: string): boolean {
  try {
    import.meta.resolve(name);
    return true;
  } catch {
    return false;
  }
}

/** The name of the archive with the engines of the tables gateway, if this installation comes from an archive. */
export function tablesArchive(): string | undefined {
  const file = `${HOME}/dist/tables-archive.txt`;
  return existsSync(file) ? readFileSync(file, "utf8").trim() : undefined;
}

/** The weather measurements for the quickstart. */
export const WEATHER = `${HOME}/${isInstalled ? "dist/weather" : "node_modules/vega-datasets/data"}`;

/** The directory of the quickstart's cluster. The installed package may be read-only, so it uses the user's home. */
export const quickstartDirectory = (userHome: string): string =>
  isInstalled ? `${userHome}/.ringtide-quickstart` : `${HOME}/.quickstart`;
