import { defineConfig } from "vitest/config";

/** A test run that hangs forever, with the same cleanup as the project's own configuration. */
export default defineConfig({
  test: {
    root: import.meta.dirname,
    include: ["cluster.ts"],
    globalSetup: ["../../../support/run/run-directory.ts"],
    experimental: { viteModuleRunner: false, nodeLoader: false },
    testTimeout: 0,
  },
});
