import { connect, type Session } from "@ringtide/client";
import type { Answer, ResultRow } from "@ringtide/testkit/sql-model/clauses";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { randomFleetFixed, randomFleetQuestion } from "@ringtide/testkit/sql-model/fleet-questions";
import {
  type Asked,
  differenceOf,
  randomQuestion,
  told,
  UNDECIDED,
  withRandomSpacing,
  withSmallerQuestion,
} from "@ringtide/testkit/sql-model/random-answers";
import { type FleetStage, randomFleet } from "@ringtide/testkit/sql-model/random-fleets";
import { type AskedInto, askInto, randomInto, TARGETS } from "@ringtide/testkit/sql-model/random-intos";
import { askFixed, type FixedQuestion, randomLast } from "@ringtide/testkit/sql-model/random-last";
import { randomSearch } from "@ringtide/testkit/sql-model/random-searches";
import { sqlOf } from "@ringtide/testkit/sql-model/random-selects";
import { type RandomData, randomData } from "@ringtide/testkit/sql-model/random-series";
import { randomTagGroups } from "@ringtide/testkit/sql-model/random-tag-groups";
import { randomClockQuestion } from "@ringtide/testkit/sql-model/sets/random-clock";
import { randomSetData } from "@ringtide/testkit/sql-model/sets/random-set-data";
import { randomSetQuestion } from "@ringtide/testkit/sql-model/sets/random-sets";
import { writeFleet, writeSeries } from "@ringtide/testkit/sql-model/write-series";
import { SeriesType, type SeriesTypeName, type Value } from "@ringtide/tsfile";
import { caughtUp } from "./cluster.ts";

const QUESTIONS_PER_ROUND = 100;
/** The number of queries of each kind per round. The rest are plain SELECTs. */
const SHARES = { searches: 10, tagGroups: 6, intos: 6, clocks: 10 };
/** SELECT LAST queries come on top of `QUESTIONS_PER_ROUND`. */
const LASTS_PER_ROUND = 6;
/** The seed of a round selects its kind of data. */
const STARTS = [startFleetRound, startRound, startSetRound, startRound, startRound];
/** The model does not know the clock of the nodes. */
const CLOCK = { knowsNow: false };

/** A random data set, and random queries on it. */
export interface Round {
  readonly seed: number;
  readonly data: RandomData;
  readonly questions: readonly Asked[];
  readonly fixed: readonly FixedQuestion[];
  readonly intos: readonly AskedInto[];
}

interface Outcomes {
  /** The last round, whose data is still in the cluster. */
  readonly last: Round | undefined;
  readonly undecided: number;
}

/** Runs `count` random queries on the nodes, with new data after every 100. Throws on the first wrong result. */
export async function askNodes(addresses: readonly string[], seed: number, count: number): Promise<Outcomes> {
  let last: Round | undefined;
  let undecided = 0;
  for (let left = count; left > 0; left -= QUESTIONS_PER_ROUND) {
    const ofRound = seed + (count - left) / QUESTIONS_PER_ROUND;
    const start = STARTS[ofRound % STARTS.length] ?? startRound;
    last = { seed: ofRound, ...(await start(addresses, new Dice(ofRound), Math.min(left, QUESTIONS_PER_ROUND))) };
    undecided += await askRound(addresses, last);
  }
  return { last, undecided };
}

async function startRound(addresses: readonly string[], dice: Dice, count: number): Promise<Omit<Round, "seed">> {
  const data = randomData(dice, BigInt(Date.now()));
  await withSessions(addresses, data.zone, async (sessions) => await writeSeries(dice, sessions, data));
  return { data, ...randomRound(dice, data, count) };
}

async function startFleetRound(addresses: readonly string[], dice: Dice, count: number): Promise<Omit<Round, "seed">> {
  const stages = randomFleet(dice);
  const { data } = stages.at(-1) as FleetStage;
  await withSessions(addresses, data.zone, async (sessions) => await writeFleet(dice, sessions, stages));
  const fixed = Array.from({ length: Math.floor(count / 4) }, () => randomFleetFixed(dice, data));
  const questions = Array.from({ length: count - fixed.length }, () => ({
    question: randomFleetQuestion(dice, data),
    data,
  }));
  return { data, questions, fixed, intos: [] };
}

async function startSetRound(addresses: readonly string[], dice: Dice, count: number): Promise<Omit<Round, "seed">> {
  const data = randomSetData(dice);
  await withSessions(addresses, data.zone, async (sessions) => await writeSeries(dice, sessions, data));
  const questions = Array.from({ length: count }, () => randomSetQuestion(dice, data, CLOCK));
  return { data, questions, fixed: [], intos: [] };
}

function randomRound(dice: Dice, data: RandomData, count: number): Omit<Round, "seed" | "data"> {
  const some = <T>(share: number, make: (dice: Dice, data: RandomData) => T) =>
    Array.from({ length: Math.floor((count * share) / QUESTIONS_PER_ROUND) }, () => make(dice, data));
  const counted = [...some(SHARES.searches, randomSearch), ...some(SHARES.tagGroups, randomTagGroups)];
  const intos = some(SHARES.intos, randomInto);
  const clocks = some(SHARES.clocks, () => randomClockQuestion(dice, data, CLOCK));
  const length = count - counted.length - intos.length - clocks.length;
  const selects = Array.from({ length }, () => withRandomSpacing(dice, randomQuestion(dice, data), data));
  return {
    questions: [...selects.map((question) => ({ question, data })), ...clocks],
    fixed: [...counted, ...some(LASTS_PER_ROUND, randomLast)],
    intos,
  };
}

const LEVELS = ["strong", "mid", "weak"] as const;

/** Runs each query on one of the nodes. Returns the number of results that rounding makes impossible to check. */
export async function askRound(addresses: readonly string[], round: Round): Promise<number> {
  const { seed, data, questions, fixed } = round;
  // At `weak`, a node reads its own replicas, so they must be up to date.
  await caughtUp(addresses);
  let undecided = 0;
  await withSessions(addresses, data.zone, async (sessions) => {
    const askAt = async (session: Session, node: number) => {
      for (const [at, one] of fixed.entries()) {
        const consistency = LEVELS[Math.floor(at / sessions.length) % LEVELS.length] ?? "strong";
        const ask = async (sql: string) => await answerOf(session, sql, consistency);
        if (at % sessions.length === node)
          await askFixed(one, ask).catch((error: unknown) => {
            throw new Error(`SEED=${seed}: ${String(error)}`, { cause: error });
          });
      }
      for (const [at, asked] of questions.entries()) {
        if (at % sessions.length !== node) continue;
        const consistency = LEVELS[Math.floor(at / sessions.length) % LEVELS.length] ?? "strong";
        const compare = async (one: Asked) =>
          await differenceOf(one, async (sql) => await answerOf(session, sql, consistency));
        const difference = await compare(asked);
        if (difference === UNDECIDED) undecided++;
        else if (difference !== undefined) {
          const text = await told(asked, difference, { smallerThan: withSmallerQuestion, differenceOf: compare });
          throw new Error(`SEED=${seed}, at node ${node + 1}, ${consistency}: ${text}`);
        }
      }
    };
    await Promise.all(sessions.map(askAt));
    undecided += await askIntos(sessions, round);
  });
  return undecided;
}

/** Runs the SELECT INTO queries, and deletes their targets. Returns the number of results that could not be checked. */
async function askIntos(sessions: readonly Session[], { seed, intos }: Round): Promise<number> {
  const differences = await Promise.all(
    intos.map(async (asked, at) => {
      const ask = async (sql: string) => await answerOf(sessions[at % sessions.length] as Session, sql, "strong");
      const difference = await differenceOf(asked, (select) =>
        askInto(asked, { select, below: `${TARGETS}.q${at}` }, ask),
      );
      if (difference === undefined || difference === UNDECIDED) return difference;
      // Most differences also occur without INTO, and a plain query can be shrunk.
      const plain = { question: asked.question, data: asked.data };
      const compare = async (one: Asked) => await differenceOf(one, ask);
      const own = await compare(plain);
      if (own === undefined || own === UNDECIDED)
        throw new Error(`SEED=${seed}, with INTO only: ${sqlOf(asked.question)}\n${difference}`);
      const text = await told(plain, own, { smallerThan: withSmallerQuestion, differenceOf: compare });
      throw new Error(`SEED=${seed}: ${text}`);
    }),
  );
  const [session] = sessions as readonly [Session];
  const made = await answerOf(session, `SHOW DATABASES ${TARGETS}`, "strong");
  if (made.rows.length > 0) await session.execute(`DELETE STORAGE GROUP ${TARGETS}`);
  return differences.filter((difference) => difference === UNDECIDED).length;
}

/** Converts a value from the client to the model's representation. */
function plainValue(value: Value | Uint8Array | null, type: string | undefined): Value | null {
  if (value instanceof Uint8Array) return `0x${Buffer.from(value).toString("hex")}`;
  return type === "DATE" && value !== null ? Number(String(value).replaceAll("-", "")) : value;
}

export async function answerOf(session: Session, sql: string, consistency: (typeof LEVELS)[number]): Promise<Answer> {
  const result = await session.execute(sql, { consistency });
  const rows: ResultRow[] = [];
  for await (const { time, values } of result)
    rows.push({
      time: time === undefined ? undefined : BigInt(time),
      values: values.map((value, at) => plainValue(value, result.columns[at]?.type)),
    });
  return {
    names: result.columns.map(({ name }) => name),
    types: result.columns.map(({ type }) => SeriesType[type as SeriesTypeName]),
    rows,
  };
}

/** Calls `use` with one session per node, each in the given time zone. */
async function withSessions(
  addresses: readonly string[],
  zone: string,
  use: (sessions: readonly Session[]) => Promise<void>,
): Promise<void> {
  const sessions = await Promise.all(addresses.map(async (address) => await connect({ addresses: [address], zone })));
  try {
    await use(sessions);
  } finally {
    await Promise.all(sessions.map((session) => session.close()));
  }
}
