/** Compares two builds on single rows of ten values, in alternating rounds. Each client has one row in flight. */
import { printTable, range } from "./figures.ts";
import { iotdbRows } from "./iotdb-rows.ts";
import { checkPuts, measurePuts, type PutSample, type PutTarget } from "./puts.ts";
import { RowClients } from "./row-clients.ts";
import { type Pair, runBoth } from "./turns.ts";
import type { Build } from "./two-builds.ts";

export interface RowComparison {
  /** Each is a kind of write and a number of clients, as in `tablet:16`. */
  readonly cases: readonly string[];
  readonly turns: number;
  readonly turnMs: number;
}

/** Unmeasured initial rounds, for JIT compilation on both sides. */
const WARM_UP_TURNS = 2;

function open(build: Build, kind: string | undefined, clients: number) {
  if (!(Number.isInteger(clients) && clients > 0)) throw new Error("a case must be KIND:CLIENTS, as in tablet:16");
  if (kind === "tablet") return RowClients.open(build, clients);
  if (kind === "statement" || kind === "record") return iotdbRows(build, kind, clients);
  throw new Error(`unknown kind of write ${kind}; known kinds: tablet, statement, record`);
}

async function compare(builds: Pair<Build>, name: string, options: RowComparison) {
  const [kind, count] = name.split(":");
  const outstanding = Number(count);
  const sides = await runBoth(0, builds, (build) => open(build, kind, outstanding));
  const measure = async (side: PutTarget) => {
    const sample = await measurePuts(side, { outstanding, warmUpMs: 0, measureMs: options.turnMs });
    await checkPuts(name, side, sample);
    return sample;
  };
  const turns: Pair<PutSample>[] = [];
  for (let turn = 0; turn < WARM_UP_TURNS + options.turns; turn++) turns.push(await runBoth(turn, sides, measure));
  await runBoth(0, sides, (side) => side.close());
  const figure = (key: keyof PutSample) => {
    const counted = turns.slice(WARM_UP_TURNS);
    const ratio = range(counted.map(({ ours, theirs }) => ours[key] / theirs[key]));
    return { own: range(counted.map(({ ours }) => ours[key])).median, ...ratio };
  };
  return { perSecond: figure("perSecond"), nodeCpuMicros: figure("serverCpuMicros") };
}

/** Prints the figures of each case, and returns them for the JSON output. */
export async function compareRows(builds: Pair<Build>, options: RowComparison): Promise<object> {
  const figures: Record<string, Awaited<ReturnType<typeof compare>>> = {};
  for (const name of options.cases) figures[name] = await compare(builds, name, options);
  const shown = ({ own, min, median, max }: Readonly<Record<string, number>>) => `${own} (${min} / ${median} / ${max})`;
  console.log("this build (per-round ratio to the earlier build: min / median / max)");
  printTable(
    Object.entries(figures).map(([name, { perSecond, nodeCpuMicros }]) => [
      name,
      `rows/s ${shown(perSecond)}, node CPU µs per row ${shown(nodeCpuMicros)}`,
    ]),
  );
  return { figures };
}
