/**
 * Builds `dist/`, which together with the files in Git forms the package `ringtide`.
 *
 * Two scripts in package.json run this: `prepack` for `npm pack`, and `postprepare` for an install from Git, which npm
 * (pacote) prepares in a clone with `_PACOTE_NO_PREPARE_` set. `prepare` would be the usual hook, but npm would then
 * ask the package's users to allow it as an install script.
 */
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { DIST, ROOT } from "./bundling.ts";
import { bundleClient } from "./client-library.ts";
import { writeLicenses } from "./licenses.ts";
import { bundlePrograms } from "./programs.ts";

const WEATHER = join(ROOT, "node_modules/vega-datasets/data");

rmSync(DIST, { recursive: true, force: true });
await bundlePrograms();
await bundleClient(join(DIST, "client"));
for (const file of ["weather.csv", "seattle-weather-hourly-normals.csv"])
  cpSync(join(WEATHER, file), join(DIST, "weather", file));
writeLicenses(join(DIST, "weather"), [WEATHER]);
