/**
 * Node.js preloads this file in each process that a test starts. If a test starts the source of one of our programs,
 * its bundle runs instead, as it does for users.
 */
import { readFileSync } from "node:fs";
import * as nodeModule from "node:module";

const PROJECT = new URL("../../../", import.meta.url).href;
const PROGRAMS = JSON.parse(readFileSync(new URL("scripts/programs.json", PROJECT), "utf8"));
// A bug is injected into a source file, which a bundle does not load.
const isMutated = process.env["MUTATION"] !== undefined;
const BUNDLES = {
  ...Object.fromEntries(Object.entries(PROGRAMS).map(([name, { main }]) => [main, `${name}.js`])),
  "packages/testkit/src/failpoints/main.ts": "failpoints.js",
};

// Older versions of Node.js lack this hook, but tests use them only to run clients.
nodeModule.registerHooks?.({
  resolve(specifier, context, next) {
    const bundle = !isMutated && context.parentURL === undefined && BUNDLES[specifier.slice(PROJECT.length)];
    return next(bundle ? `${PROJECT}.tsbuild/dist/programs/${bundle}` : specifier, context);
  },
});
