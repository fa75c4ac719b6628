import { globSync } from "node:fs";
import { ROOT } from "../named-programs.ts";

export interface Part {
  readonly name: string;
  /** The time that the part may take on two cores. */
  readonly budgetMinutes: number;
  readonly files: readonly string[];
  /** The time for each long loop over seeds. */
  readonly seedSeconds?: number;
  /** Overrides the tier's number of workers. */
  readonly workers?: number;
}

/** The time that a simulator run needs beyond its loop, to start and to finish its last seeds. */
const SIMULATOR_MARGIN_SECONDS = 30;

function find(patterns: readonly string[], exclude: readonly string[] = []): string[] {
  return globSync(patterns, { cwd: ROOT, exclude }).sort();
}

const inPackages = (suffix: string): string => `packages/*/test/**/*.${suffix}.test.ts`;
const inFolder = (folder: string): string => `test/${folder}/**/*.test.ts`;

/** The files share the budget, so a new mode shortens the others. They run one at a time, because each uses all cores. */
function simulatorPart(name: string, budgetMinutes: number, files: readonly string[]): Part {
  const seedSeconds = Math.floor((60 * budgetMinutes) / files.length) - SIMULATOR_MARGIN_SECONDS;
  return { name, budgetMinutes, files, seedSeconds, workers: 1 };
}

const SIMULATOR = "packages/testkit/test/simulator.long.test.ts";
const MODES = find(["packages/testkit/test/simulator-*.long.test.ts"]);
const HALF_OF_MODES = Math.ceil(MODES.length / 2);
const FAILPOINTS = "test/robustness/failpoints.test.ts";
const ROLLING_UPGRADE = "test/upgrade/rolling/rolling-upgrade.test.ts";
const CONSOLE_AND_TABLES = inFolder("e2e/{console,tables}");
const QUERY_FAULTS = inFolder("faults/queries");
const BASIC = find(
  [inFolder("{rules,smoke}"), "packages/*/test/**/*.test.ts"],
  [inPackages("{model,long,e2e,faults,machine}")],
);

/** In the order in which they run. Random tests come early, because they find the most. */
export const PARTS: readonly Part[] = [
  { name: "basic", budgetMinutes: 8, files: BASIC },
  { name: "model", budgetMinutes: 15, files: find([inPackages("model")]), seedSeconds: 60 },
  simulatorPart("simulator", 15, [SIMULATOR]),
  simulatorPart("simulator-modes-1", 21, MODES.slice(0, HALF_OF_MODES)),
  simulatorPart("simulator-modes-2", 21, MODES.slice(HALF_OF_MODES)),
  { name: "long", budgetMinutes: 18, files: find([inPackages("long")], [SIMULATOR, ...MODES]) },
  { name: "upgrade", budgetMinutes: 20, files: find([inFolder("upgrade")], [ROLLING_UPGRADE]) },
  { name: "rolling-upgrade", budgetMinutes: 6, workers: 1, files: [ROLLING_UPGRADE] },
  { name: "e2e", budgetMinutes: 24, files: find([inFolder("e2e"), inPackages("e2e")], [CONSOLE_AND_TABLES]) },
  { name: "console-and-tables", budgetMinutes: 15, files: find([CONSOLE_AND_TABLES]) },
  { name: "faults", budgetMinutes: 25, files: find([inFolder("faults")], [QUERY_FAULTS]) },
  { name: "query-faults", budgetMinutes: 20, files: find([QUERY_FAULTS]) },
  { name: "simulated-faults", budgetMinutes: 18, files: find([inPackages("faults")]) },
  { name: "failpoints", budgetMinutes: 25, files: [FAILPOINTS] },
  { name: "robustness", budgetMinutes: 20, files: find([inFolder("robustness")], [FAILPOINTS]) },
  { name: "machine", budgetMinutes: 15, files: find([inFolder("machine"), inPackages("machine")]) },
];
