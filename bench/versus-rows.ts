/**
 * Single rows of ten values at this build and at an earlier one, in turns. Each client has one row outstanding. `--before`
 * names a checkout of the earlier build, with its packages installed.
 */
import { parseArgs } from "node:util";
import { printTable, range } from "./support/figures.ts";
import { printHeader } from "./support/header.ts";
import { iotdbRows } from "./support/iotdb-rows.ts";
import { checkPuts, measurePuts, type PutSample, type PutTarget } from "./support/puts.ts";
import { RowClients } from "./support/row-clients.ts";
import { type Pair, runBoth } from "./support/turns.ts";
import { type Build, withTwoBuilds } from "./support/two-builds.ts";
import { loadAverage } from "./support/usage.ts";

const { values: flags } = parseArgs({
  options: {
    before: { type: "string" },
    cases: { type: "string", default: "tablet:256,tablet:16,tablet:1,statement:16,statement:1,record:16,record:1" },
    dir: { type: "string", default: ".bench" },
    json: { type: "boolean", default: false },
    seconds: { type: "string", default: "2" },
    turns: { type: "string", default: "5" },
  },
});

/** Both sides compile their code in this many turns before those that count. */
const WARM_UP_TURNS = 2;

function open(build: Build, kind: string | undefined, clients: number) {
  if (!(Number.isInteger(clients) && clients > 0)) throw new Error("a case is a kind and its clients, like tablet:16");
  if (kind === "tablet") return RowClients.open(build, clients);
  if (kind === "statement" || kind === "record") return iotdbRows(build, kind, clients);
  throw new Error(`no kind of rows ${kind}: there are tablet, statement and record`);
}

async function compare(builds: Pair<Build>, name: string) {
  const [kind, count] = name.split(":");
  const outstanding = Number(count);
  const sides = await runBoth(0, builds, (build) => open(build, kind, outstanding));
  const measure = async (side: PutTarget) => {
    const sample = await measurePuts(side, { outstanding, warmUpMs: 0, measureMs: 1000 * Number(flags.seconds) });
    await checkPuts(name, side, sample);
    return sample;
  };
  const turns: Pair<PutSample>[] = [];
  for (let turn = 0; turn < WARM_UP_TURNS + Number(flags.turns); turn++)
    turns.push(await runBoth(turn, sides, measure));
  await runBoth(0, sides, (side) => side.close());
  const figure = (key: keyof PutSample) => {
    const counted = turns.slice(WARM_UP_TURNS);
    const ratio = range(counted.map(({ ours, theirs }) => ours[key] / theirs[key]));
    return { own: range(counted.map(({ ours }) => ours[key])).median, ...ratio };
  };
  return { perSecond: figure("perSecond"), nodeCpuMicros: figure("serverCpuMicros") };
}

await withTwoBuilds(flags, async (builds) => {
  const header = printHeader();
  const figures: Record<string, Awaited<ReturnType<typeof compare>>> = {};
  for (const name of flags.cases.split(",")) figures[name] = await compare(builds, name);
  const shown = ({ own, min, median, max }: Readonly<Record<string, number>>) => `${own} (${min} / ${median} / ${max})`;
  console.log("this build (its ratio to the earlier one: smallest / median / largest within a turn)");
  printTable(
    Object.entries(figures).map(([name, { perSecond, nodeCpuMicros }]) => [
      name,
      `rows/s ${shown(perSecond)}, CPU µs of the nodes a row ${shown(nodeCpuMicros)}`,
    ]),
  );
  console.log(`machine load at the end ${loadAverage()}`);
  if (flags.json) console.log(JSON.stringify({ ...header, figures }));
});
