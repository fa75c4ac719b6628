import { type Program, type Script, VITEST } from "./named-programs.ts";

export interface Generator extends Program {
  /** Excludes the generator when `npm run generate` is given no names. */
  readonly onlyWhenNamed?: true;
}

/** Runs tests that compare checked-in files with their sources. Setting `variable` makes them write the files. */
function byTests(files: readonly string[], variable = "UPDATE_GENERATED"): Omit<Program, "description"> {
  // One file at a time, because several tests write tables into the same page.
  return { file: VITEST, args: ["run", "--no-file-parallelism", ...files], env: { [variable]: "1" } };
}

/** The generators in run order. Code comes first, because the later generators load it. */
export const GENERATE: Script<Generator> = {
  usage:
    "Usage: npm run generate -- [NAME...]\n\nRewrites generated files. Without a name, runs all but the last three.",
  programs: {
    proto: {
      file: "packages/proto/scripts/generate.ts",
      description: "packages/proto/src/generated, from proto/*.proto",
    },
    thrift: {
      file: "packages/iotdb/scripts/generate.ts",
      description: "packages/iotdb/src/generated, from proto/iotdb.thrift",
    },
    wasm: {
      file: "packages/tsfile/scripts/generate.ts",
      description: "packages/tsfile/src/generated, from packages/tsfile/assembly",
    },
    structure: {
      file: "scripts/structure-graph.ts",
      description: "docs/internals/structure.md, from the dependencies of the packages",
    },
    figures: {
      file: "scripts/figures.ts",
      description: "the figures in docs/benchmarks.md and the READMEs, from bench/published.json",
    },
    config: {
      ...byTests(["packages/common/test/generated.test.ts"]),
      description: "conf/, docs/configuration.md and docs/errors.md, from the schema and the error table",
    },
    functions: {
      ...byTests(["packages/sql/test/generated.test.ts"]),
      description: "the tables of SQL functions in the manual",
    },
    monitoring: {
      ...byTests(["test/e2e/operations/monitoring/monitoring.test.ts"]),
      description: "the list of metrics in docs/monitoring.md; starts nodes",
    },
    privileges: {
      ...byTests([
        "test/e2e/access/table.test.ts",
        "test/e2e/access/exports.test.ts",
        "test/e2e/access/senders.test.ts",
      ]),
      description: "the tables of privileges in docs/users.md and docs/sync.md; starts nodes",
    },
    recipes: {
      ...byTests(["test/e2e/sql/recipes.test.ts"]),
      description: "the results in docs/recipes.md; starts nodes",
    },
    openapi: {
      ...byTests(["packages/server/test/sql-route-openapi.test.ts"]),
      description: "docs/openapi.json",
    },
    compatibility: {
      ...byTests(["test/e2e/iotdb/iotdb-compatibility.test.ts"]),
      description: "the summary table in docs/iotdb-compatibility.md; starts nodes",
    },
    scenarios: {
      ...byTests(["packages/raft/test/scenarios.test.ts"], "UPDATE_SCENARIOS"),
      description: "records the expected output in packages/raft/testdata; review the diff",
      onlyWhenNamed: true,
    },
    screenshots: {
      file: "scripts/screenshots.ts",
      description: "docs/images, from the console; starts nodes and Chromium",
      onlyWhenNamed: true,
    },
    "request-files": {
      file: "scripts/request-files.ts",
      description: "prints the source files that a write and a query go through; writes nothing",
      onlyWhenNamed: true,
    },
  },
};
