/**
 * Node loads this file first in each process that a test starts. If the process is one of our programs, it runs from the
 * bundle that users install, which starts in half the time.
 */
import * as nodeModule from "node:module";

const PROJECT = new URL("../../../", import.meta.url).href;
const BUNDLES = {
  "packages/server/src/main.ts": "node.js",
  "packages/cli/src/shell/main.ts": "sql.js",
  "packages/cli/src/local-cluster/main.ts": "local.js",
  "packages/cli/src/remove-node/main.ts": "remove.js",
  "packages/cli/src/set-root-password/main.ts": "set-root-password.js",
  "packages/cli/src/quickstart/main.ts": "quickstart.js",
  "packages/cli/src/certs/main.ts": "certs.js",
  "packages/cli/src/sync-client/main.ts": "sync.js",
  "packages/cli/src/collector/main.ts": "collector.js",
  "packages/cli/src/synctool/main.ts": "synctool.js",
  "packages/nodetool/src/export-helper/main.ts": "export.js",
  "packages/cli/src/load/main.ts": "load.js",
  "packages/cli/src/import-csv/main.ts": "import-csv.js",
  "packages/cli/src/export-csv/main.ts": "export-csv.js",
  "packages/cli/src/backup/main.ts": "backup.js",
  "packages/cli/src/restore/main.ts": "restore.js",
  "packages/nodetool/src/main.ts": "nodetool.js",
  "packages/testkit/src/failpoints/main.ts": "failpoints.js",
};

// Older versions of Node run clients only.
nodeModule.registerHooks?.({
  resolve(specifier, context, next) {
    const bundle = context.parentURL === undefined && BUNDLES[specifier.slice(PROJECT.length)];
    return next(bundle ? `${PROJECT}.tsbuild/dist/programs/${bundle}` : specifier, context);
  },
});
