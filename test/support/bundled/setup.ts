import { bundleTestPrograms } from "../../../scripts/distribution/programs.ts";

/** Runs before all tests with real processes: see start.mjs. */
export default bundleTestPrograms;
