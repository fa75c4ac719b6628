import type { QueryStatement, ScanThreads } from "@ringtide/query";
import type { Answer } from "@ringtide/testkit/sql-model/clauses";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import {
  type Asked,
  differenceOf,
  randomQuestion,
  told,
  UNDECIDED,
  withRandomSpacing,
  withSmallerQuestion,
} from "@ringtide/testkit/sql-model/random-answers";
import { askFixed, randomLast } from "@ringtide/testkit/sql-model/random-last";
import { randomSearch } from "@ringtide/testkit/sql-model/random-searches";
import { type RandomData, randomData, STORAGE_GROUPS, smallerData } from "@ringtide/testkit/sql-model/random-series";
import { randomTagGroups } from "@ringtide/testkit/sql-model/random-tag-groups";
import { randomTagList, withTagCondition } from "@ringtide/testkit/sql-model/tag-questions";
import { seriesTypeOf } from "@ringtide/tsfile";
import { Engines } from "./engines.ts";
import { TestCluster } from "./test-cluster.ts";

/** A query, and the settings for how it is executed. The result must not depend on them. */
interface AskedHow extends Asked {
  readonly batchRows: number;
  readonly computesHere: boolean;
}

type ClusterOf = (asked: Omit<AskedHow, "question">) => TestCluster;

function naiveCluster({ data, batchRows, computesHere }: Omit<AskedHow, "question">): TestCluster {
  const cluster = TestCluster.naive(data.series, STORAGE_GROUPS, batchRows);
  cluster.expiredNow = data.expired.map(({ storageGroup, from }) => ({ path: storageGroup, from }));
  cluster.computesHere = computesHere;
  return cluster;
}

export async function answerOf(cluster: TestCluster, sql: string | QueryStatement, zone: string): Promise<Answer> {
  const { names, rows, result } = await cluster.rows(sql, zone);
  return { names, types: result.columns.map(seriesTypeOf), rows };
}

async function differenceIn(asked: Asked, cluster: TestCluster): Promise<string | undefined> {
  let answer: Answer | undefined;
  const difference = await differenceOf(asked, async (sql) => {
    answer = await answerOf(cluster, sql, asked.data.zone);
    return answer;
  });
  // While replicas are too old for a filter, the asked node selects the filter's series too, so the device has a match.
  const filtersHere = cluster.computesHere && asked.question.byDevice && asked.question.where !== undefined;
  const leak = cluster.openStreams === 0 ? undefined : "a stream was left open";
  if (filtersHere && difference === "an answer, not PATH_NOT_FOUND" && !hasValues(answer)) return leak ?? UNDECIDED;
  return difference ?? leak;
}

/** The first column of ALIGN BY DEVICE is the device. A count of 0 is no value either. */
function hasValues(answer: Answer | undefined): boolean {
  return answer?.rows.some(({ values }) => values.slice(1).some(Boolean)) === true;
}

function* withSmallerData(asked: AskedHow): Generator<AskedHow> {
  yield* withSmallerQuestion(asked);
  for (const data of smallerData(asked.data)) yield { ...asked, data };
}

interface Outcomes {
  compared: number;
  undecided: number;
}

/** Runs random queries over random data, and throws at the first wrong result. */
export async function askRandomly(seeds: Iterable<number>, perSeed: number): Promise<Readonly<Outcomes>> {
  const outcomes = { compared: 0, undecided: 0 };
  for (const seed of seeds) {
    const dice = new Dice(seed);
    const how = { data: randomData(dice), batchRows: dice.pick([1 + dice.below(20), 300]) };
    await askAbout(how, { seed, dice, perSeed, outcomes, clusterOf: naiveCluster, smallerThan: withSmallerData });
  }
  return outcomes;
}

/** Like `askRandomly`, but over the real storage, with memtables and files. */
export async function askStored(
  seeds: Iterable<number>,
  perSeed: number,
  threads?: ScanThreads,
): Promise<Readonly<Outcomes>> {
  const outcomes = { compared: 0, undecided: 0 };
  for (const seed of seeds) {
    const dice = new Dice(seed);
    const data = randomData(dice);
    const engines = await Engines.open();
    try {
      await engines.write(data.series, dice);
      const clusterOf: ClusterOf = ({ computesHere }) => {
        const cluster = new TestCluster(engines.engines, STORAGE_GROUPS);
        cluster.expiredNow = data.expired.map(({ storageGroup, from }) => ({ path: storageGroup, from }));
        cluster.computesHere = computesHere;
        cluster.threads = threads;
        return cluster;
      };
      const run = { seed, dice, perSeed, outcomes, clusterOf, smallerThan: withSmallerQuestion };
      await askAbout({ data, batchRows: 0 }, run);
    } finally {
      await engines.close();
    }
  }
  return outcomes;
}

interface Run {
  readonly seed: number;
  readonly dice: Dice;
  readonly perSeed: number;
  readonly outcomes: Outcomes;
  readonly clusterOf: ClusterOf;
  readonly smallerThan: (asked: AskedHow) => Iterable<AskedHow>;
}

async function askAbout(
  how: { readonly data: RandomData; readonly batchRows: number },
  { seed, dice, perSeed, outcomes, clusterOf, smallerThan }: Run,
): Promise<void> {
  // Where the steps run never changes a result.
  const clusters = [false, true].map((computesHere) => clusterOf({ ...how, computesHere }));
  const fixed = [randomLast, randomSearch, randomSearch, randomTagGroups, randomTagList].map((make) =>
    make(dice, how.data),
  );
  for (const [cluster, one] of clusters.flatMap((cluster) => fixed.map((one) => [cluster, one] as const)))
    await askFixed(one, async (sql) => await answerOf(cluster, sql, how.data.zone)).catch((error: unknown) => {
      throw new Error(`SEED=${seed}: ${String(error)}`, { cause: error });
    });
  for (let number = 0; number < perSeed; number++) {
    const question = withTagCondition(dice, randomQuestion(dice, how.data), how.data);
    const asked = { question: withRandomSpacing(dice, question, how.data), data: how.data };
    for (const cluster of clusters) {
      const difference = await differenceIn(asked, cluster);
      if (difference === undefined) outcomes.compared++;
      else if (difference === UNDECIDED) outcomes.undecided++;
      else {
        const { computesHere } = cluster;
        const text = await told({ ...asked, ...how, computesHere }, difference, {
          smallerThan,
          differenceOf: (one) => differenceIn(one, clusterOf(one)),
        });
        const place = computesHere ? ", computed at the asked node" : "";
        throw new Error(`SEED=${seed}${place}: ${text}`);
      }
    }
  }
}
