/** A package imports only packages of a lower level, through their public entry points. */
const LEVELS = require("./scripts/package-levels.json");

/** In large packages, a folder imports only folders of lower levels. Folders joined by "|" may import each other. */
const ROOMS = require("./scripts/room-levels.json");

const roomRules = Object.entries(ROOMS).flatMap(([name, levels]) =>
  levels.flatMap((rooms, level) =>
    rooms.map((room) => {
      const allowed = [room, ...levels.slice(0, level).flat()].join("|").replaceAll(".", "[.]");
      return {
        name: `level-of-${name}-${room.replaceAll(".ts", "")}`,
        comment: `${name}/src/${room} imports folders of lower levels only`,
        severity: "error",
        from: { path: `^packages/${name}/src/(${room.replaceAll(".", "[.]")})(/|$)` },
        to: { path: `^packages/${name}/src/(?!(${allowed})(/|$))` },
      };
    }),
  ),
);

/** Code that may import `node:` modules. All other code uses the environment interfaces, so that it can be simulated. */
const ADAPTERS =
  "^packages/((common/src/node|backup|iotdb-files|object-store|parquet|rpc|http|server|program|bulk|shell|cli|nodetool|testkit)/|iotdb/src/door\\.ts$|ingest/src/mqtt/door\\.ts$)";

const levelRules = LEVELS.flatMap((packages, level) =>
  packages.map((name) => {
    const allowed = [name, ...LEVELS.slice(0, level).flat()];
    return {
      name: `level-of-${name}`,
      comment: `${name} (level ${level}) imports lower levels only`,
      severity: "error",
      from: { path: `^packages/${name}/src/` },
      to: { path: `^packages/(?!(${allowed.join("|")})/)` },
    };
  }),
);

module.exports = {
  forbidden: [
    ...levelRules,
    ...roomRules,
    {
      name: "public-entry-only",
      comment: "other packages are imported through their exports, never by a relative path into their source",
      severity: "error",
      from: { path: "^packages/([^/]+)/" },
      to: {
        path: "^packages/[^/]+/src/",
        pathNot: [
          "^packages/$1/",
          "^packages/[^/]+/src/(node/|conformance/|testing/|internal/|grpc-js/)?(index|main)[.]ts$",
          "^packages/common/src/node/http[.]ts$",
          "^packages/bulk/src/(csv|influxdb|load|restore)/index[.]ts$",
          "^packages/testkit/src/sql-model/",
        ],
      },
    },
    {
      name: "machine-only-in-adapters",
      comment: "only adapters and programs import node: modules",
      severity: "error",
      from: { path: "^packages/[^/]+/src/", pathNot: ADAPTERS },
      to: { dependencyTypes: ["core"] },
    },
    {
      name: "no-circular",
      comment: "files do not import each other in a cycle, not even for types",
      severity: "error",
      from: {},
      to: { circular: true },
    },
    {
      name: "no-internal-in-client-library",
      comment: "the internal entry of client stays out of the published library and its types",
      severity: "error",
      from: { path: "^packages/client/src/(?!internal/)" },
      to: { path: "^packages/client/src/internal/" },
    },
    {
      name: "only-types-in-console",
      comment: "the code of the other packages is written for Node.js, and stays out of the browser's bundle",
      severity: "error",
      from: { path: "^packages/console/src/" },
      to: { path: "^packages/(?!console/)", dependencyTypesNot: ["type-only"] },
    },
    {
      name: "no-testkit-in-production",
      severity: "error",
      from: { path: "^packages/(?!testkit)[^/]+/src/" },
      to: { path: "^packages/testkit/" },
    },
    {
      name: "declared-dependencies-only",
      severity: "error",
      from: { path: "^packages/[^/]+/src/" },
      to: { dependencyTypes: ["npm-no-pkg", "npm-unknown", "npm-dev"] },
    },
  ],
  options: {
    doNotFollow: { path: "node_modules" },
    exclude: { path: "(generated|[.]tsbuild)/" },
    skipAnalysisNotInRules: true,
    tsPreCompilationDeps: true,
    tsConfig: { fileName: "tsconfig.base.json" },
    enhancedResolveOptions: {
      exportsFields: ["exports"],
      conditionNames: ["import", "node"],
      extensions: [".ts", ".tsx", ".js"],
    },
  },
};
