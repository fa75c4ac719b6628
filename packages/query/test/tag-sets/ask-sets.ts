import { hasCode, RingtideError } from "@ringtide/common";
import { parse, type SelectStatement } from "@ringtide/sql";
import type { Answer } from "@ringtide/testkit/sql-model/clauses";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { differenceBetween } from "@ringtide/testkit/sql-model/expected-answer";
import {
  type Asked,
  differenceOf,
  expectedOf,
  told,
  UNDECIDED,
  withSmallerQuestion,
} from "@ringtide/testkit/sql-model/random-answers";
import { sqlOf } from "@ringtide/testkit/sql-model/random-selects";
import { type RandomData, randomData, STORAGE_GROUPS, smallerData } from "@ringtide/testkit/sql-model/random-series";
import { randomClockQuestion } from "@ringtide/testkit/sql-model/sets/random-clock";
import { randomSetData } from "@ringtide/testkit/sql-model/sets/random-set-data";
import { randomSetQuestion } from "@ringtide/testkit/sql-model/sets/random-sets";
import { Engines } from "../support/engines.ts";
import { pathOf } from "../support/naive-reader.ts";
import { answerOf } from "../support/questions.ts";
import { TestCluster } from "../support/test-cluster.ts";

export const QUERIES_PER_SEED = 20;
const SMALL_MEMORY_BYTES = [4000, 12_000, 24_000, 48_000, 200_000];

export interface Run {
  readonly form: "ALIGN BY TAGS" | "GROUP BY time()";
  readonly storage: "simple readers" | "real storage";
}

/** Counts of runs. Each query runs twice: with the default memory, and with little. */
export class Outcomes {
  compared = 0;
  /** Of the compared runs, those whose result has rows. */
  withRows = 0;
  undecided = 0;
  /** Runs with little memory that ended in QUERY_TOO_LARGE. */
  refused = 0;
}

/** The settings for how a query is executed. The result must not depend on them. */
interface How {
  readonly batchRows: number;
  readonly computesHere: boolean;
  /** Undefined for the default. */
  readonly maxMemoryBytes: number | undefined;
}

/** Runs random queries over random data, and throws at the first wrong result. */
export async function askRandomly(seeds: Iterable<number>, { form, storage }: Run): Promise<Readonly<Outcomes>> {
  const outcomes = new Outcomes();
  for (const seed of seeds) {
    const dice = new Dice(seed);
    const stored = form === "ALIGN BY TAGS" ? randomSetData(dice) : randomData(dice, 990n);
    const visible = form === "ALIGN BY TAGS" && dice.chance(0.2) ? randomVisible(dice, stored) : undefined;
    const data = visiblePart(stored, visible);
    const engines = storage === "real storage" ? await Engines.open() : undefined;
    try {
      await engines?.write(stored.series, dice);
      if (dice.chance(0.3)) await engines?.flush();
      const asker = new Asker({ stored, visible, engines }, outcomes);
      const draw = form === "ALIGN BY TAGS" ? randomSetQuestion : randomClockQuestion;
      for (let number = 0; number < QUERIES_PER_SEED; number++) {
        const options = { knowsNow: true, mixesSets: number % 4 === 3 };
        await asker.ask(dice, draw(dice, data, options));
      }
    } catch (error) {
      throw new Error(`SEED=${seed}${visible === undefined ? "" : ", with limited privileges"}: ${String(error)}`, {
        cause: error,
      });
    } finally {
      await engines?.close();
    }
  }
  return outcomes;
}

/** Draws what a user with limited privileges may read: a device, a storage group, and single series of other devices. */
function randomVisible(dice: Dice, { series }: RandomData): readonly string[] {
  const some = series.filter(() => dice.chance(0.3)).map(pathOf);
  return [dice.pick(series).device, dice.pick(STORAGE_GROUPS), ...some];
}

function visiblePart(data: RandomData, visible: readonly string[] | undefined): RandomData {
  const isVisible = (name: string) => visible?.some((path) => `${name}.`.startsWith(`${path}.`)) ?? true;
  // An alias resolves only if the whole device is visible.
  const series = data.series
    .filter((one) => isVisible(pathOf(one)))
    .map((one) => (isVisible(one.device) ? one : { ...one, alias: undefined }));
  return { ...data, series };
}

interface Place {
  /** All data, including what the user may not read. */
  readonly stored: RandomData;
  readonly visible: readonly string[] | undefined;
  readonly engines: Engines | undefined;
}

class Asker {
  readonly #place: Place;
  readonly #outcomes: Outcomes;

  constructor(place: Place, outcomes: Outcomes) {
    this.#place = place;
    this.#outcomes = outcomes;
  }

  async ask(dice: Dice, asked: Asked): Promise<void> {
    const expected = expectedOf(asked);
    const answers: Answer[] = [];
    for (const maxMemoryBytes of [undefined, dice.pick(SMALL_MEMORY_BYTES)]) {
      const how = { batchRows: dice.pick([1, 2, 3, 7, 300]), computesHere: dice.chance(0.25), maxMemoryBytes };
      const difference = await this.#compare(asked, how, answers);
      if (difference === REFUSED) this.#outcomes.refused++;
      else if (difference === UNDECIDED) this.#outcomes.undecided++;
      else if (difference !== undefined) throw new Error(await this.#smallest(asked, how, difference));
      else {
        this.#outcomes.compared++;
        if (typeof expected !== "string" && expected.rows.length > 0) this.#outcomes.withRows++;
      }
    }
    const [first, second] = answers;
    // The order of rows with the same time is unspecified, but pages of LIMIT and OFFSET must fit together.
    const change = first && second && !asked.question.isAggregated ? differenceBetween(second, first) : undefined;
    if (change !== undefined) throw new Error(`${sqlOf(asked.question)}\nin a second run, ${change}`);
    if (first !== undefined) await this.#stopEarly(dice, asked);
  }

  #cluster({ data }: Asked, { batchRows, computesHere, maxMemoryBytes }: How): TestCluster {
    const { stored, visible, engines } = this.#place;
    const cluster =
      engines === undefined
        ? TestCluster.naive((visible === undefined ? data : stored).series, STORAGE_GROUPS, batchRows)
        : new TestCluster(engines.engines, STORAGE_GROUPS);
    cluster.expiredNow = data.expired.map(({ storageGroup, from }) => ({ path: storageGroup, from }));
    cluster.visible = visible;
    cluster.computesHere = computesHere;
    cluster.maxMemoryBytes = maxMemoryBytes ?? cluster.maxMemoryBytes;
    return cluster;
  }

  /** Returns what is wrong with a run, and appends its result to `answers`. */
  async #compare(asked: Asked, how: How, answers: Answer[] = []): Promise<string | undefined> {
    const cluster = this.#cluster(asked, how);
    let isRefused = false;
    const difference = await differenceOf(asked, async (sql) => {
      const answer = await answerOf(cluster, statementOf(sql, asked), asked.data.zone).catch((error: unknown) => {
        isRefused = how.maxMemoryBytes !== undefined && hasCode(error, "QUERY_TOO_LARGE");
        throw error;
      });
      answers.push(answer);
      return answer;
    });
    return leakOf(cluster) ?? (isRefused ? REFUSED : difference);
  }

  async #smallest(asked: Asked, how: How, difference: string): Promise<string> {
    const { engines, visible } = this.#place;
    const smallerThan = (one: Asked) =>
      engines === undefined && visible === undefined ? withSmallerData(one) : withSmallerQuestion(one);
    const text = await told(asked, difference, { smallerThan, differenceOf: (one) => this.#compare(one, how) });
    return `${JSON.stringify(how)}: ${text}`;
  }

  /** Reads a few batches of the result, and then closes it or aborts the query. */
  async #stopEarly(dice: Dice, asked: Asked): Promise<void> {
    const cluster = this.#cluster(asked, { batchRows: 2, computesHere: false, maxMemoryBytes: undefined });
    const [sql, controller] = [sqlOf(asked.question), new AbortController()];
    const [wanted, aborts] = [dice.below(3), dice.chance(0.5)];
    const batches = (await cluster.query(sql, controller.signal, asked.data.zone)).batches[Symbol.asyncIterator]();
    for (let read = 0; read < wanted; read++) await batches.next();
    if (aborts) controller.abort(new RingtideError("QUERY_CANCELLED", "the test stopped the query"));
    else await batches.return?.(undefined);
    try {
      while (aborts && (await batches.next()).done !== true);
    } catch (error) {
      if (!hasCode(error, "QUERY_CANCELLED")) throw error;
    }
    const leak = leakOf(cluster);
    if (leak !== undefined)
      throw new Error(`${sql}\n${aborts ? "aborted" : "closed"} after ${wanted} batches: ${leak}`);
  }
}

/** With `mixesSets`, returns the tree that InfluxQL would build. */
function statementOf(sql: string, { question, data, rules }: Asked): string | SelectStatement {
  if (rules?.mixesSets !== true) return sql;
  const statement = parse(sql, { precision: "ms", zone: data.zone }) as SelectStatement;
  return { ...statement, fillsWithinRange: true, alignByTags: { keys: question.tagKeys ?? [], mixesDevices: true } };
}

const REFUSED = "the query's memory is too small";

function leakOf({ openStreams, memory }: TestCluster): string | undefined {
  return openStreams === 0 && memory.usedBytes === 0
    ? undefined
    : `still in use are ${openStreams} streams and ${memory.usedBytes} bytes`;
}

function* withSmallerData(asked: Asked): Generator<Asked> {
  const { data } = asked;
  yield* withSmallerQuestion(asked);
  for (const device of new Set(data.series.map((one) => one.device)))
    yield { ...asked, data: { ...data, series: data.series.filter((one) => one.device !== device) } };
  for (const smaller of smallerData(data)) yield { ...asked, data: smaller };
}
