import { defineConfig } from "vitest/config";

/** A run that never ends by itself, with the clean-up of the project's own configuration. */
export default defineConfig({
  test: {
    root: import.meta.dirname,
    include: ["cluster.ts"],
    globalSetup: ["../../../support/run/run-directory.ts"],
    experimental: { viteModuleRunner: false, nodeLoader: false },
    testTimeout: 0,
  },
});
