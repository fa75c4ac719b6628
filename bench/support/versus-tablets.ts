/** Compares two builds on the tablets of `ingest` at full speed. A round is one pass, with its flush and compactions. */
import { generate } from "./load.ts";
import { OwnSide } from "./peers/own-side.ts";
import { measureIngest } from "./peers/side.ts";
import { printRounds, type Round } from "./rounds.ts";
import { type Pair, runBoth } from "./turns.ts";
import type { Build } from "./two-builds.ts";
import { peakRssMb } from "./usage.ts";

const LABELS = {
  millionsPerSecond: "M points/s",
  cpuNsPerPoint: "node CPU ns per point",
  peakMb: "peak resident memory of a node, MiB",
} as const;

type Figures = Round<keyof typeof LABELS>;

async function measure(side: OwnSide): Promise<Figures> {
  const { acknowledgedMillionsPerSecond, cpuSecondsPerMillion } = await measureIngest(side);
  return {
    millionsPerSecond: acknowledgedMillionsPerSecond,
    cpuNsPerPoint: 1000 * cpuSecondsPerMillion,
    peakMb: Math.max(...side.pids.map(peakRssMb)),
  };
}

/** Prints the medians and the ratios, and returns the medians for the JSON output. */
export async function compareTablets(builds: Pair<Build>, turns: number): Promise<object> {
  const walks = generate();
  // Opening a side writes one pass, which is the warm-up.
  const sides = await runBoth(0, builds, (build) => OwnSide.open(build, walks, 1));
  const rounds: Pair<Figures>[] = [];
  for (let turn = 0; turn < turns; turn++) rounds.push(await runBoth(turn, sides, measure));
  await runBoth(0, sides, (side) => side.close());
  const columns = [
    { title: "this build", rounds: rounds.map(({ ours }) => ours) },
    { title: "the earlier build", rounds: rounds.map(({ theirs }) => theirs) },
  ];
  return printRounds("tablets", LABELS, columns, 1);
}
