import { connect, type Session } from "@ringtide/client";
import { blobText, DataType, type DataTypeName } from "@ringtide/tsfile";
import { caughtUp } from "../cluster.ts";
import type { Answer, ResultRow } from "./clauses.ts";
import { Dice } from "./dice.ts";
import { type Asked, differenceOf, randomQuestion, told, UNDECIDED, withSmallerQuestion } from "./random-answers.ts";
import { askLast, type LastQuestion, randomLast } from "./random-last.ts";
import { type RandomData, randomData } from "./random-series.ts";
import { writeSeries } from "./write-series.ts";

const QUESTIONS_PER_ROUND = 100;
/** SELECT LAST. They are not counted. */
const LASTS_PER_ROUND = 6;

/** Questions about the data that the nodes have. */
export interface Round {
  readonly seed: number;
  readonly data: RandomData;
  readonly questions: readonly Asked[];
  readonly lasts: readonly LastQuestion[];
}

interface Outcomes {
  /** The last round, whose data the nodes still have. */
  readonly last: Round | undefined;
  readonly undecided: number;
}

/**
 * Asks so many random questions at the nodes. After each hundred, other data take the place of the old ones. Throws for
 * the first wrong answer.
 */
export async function askNodes(addresses: readonly string[], seed: number, count: number): Promise<Outcomes> {
  let last: Round | undefined;
  let undecided = 0;
  for (let left = count; left > 0; left -= QUESTIONS_PER_ROUND) {
    const ofRound = seed + (count - left) / QUESTIONS_PER_ROUND;
    const dice = new Dice(ofRound);
    const data = randomData(dice, BigInt(Date.now()));
    await withSessions(addresses, data.zone, async (sessions) => await writeSeries(dice, sessions, data));
    const questions = Array.from({ length: Math.min(left, QUESTIONS_PER_ROUND) }, () => ({
      question: randomQuestion(dice, data),
      data,
    }));
    const lasts = Array.from({ length: LASTS_PER_ROUND }, () => randomLast(dice, data));
    last = { seed: ofRound, data, questions, lasts };
    undecided += await askRound(addresses, last);
  }
  return { last, undecided };
}

const LEVELS = ["strong", "mid", "weak"] as const;

/** Asks each question at one node. Returns how many answers could not be judged. */
export async function askRound(addresses: readonly string[], { seed, data, questions, lasts }: Round): Promise<number> {
  // At `weak`, a node answers by itself.
  await caughtUp(addresses);
  let undecided = 0;
  await withSessions(addresses, data.zone, async (sessions) => {
    const askAt = async (session: Session, node: number) => {
      for (const [at, one] of lasts.entries()) {
        const consistency = LEVELS[at % LEVELS.length] ?? "strong";
        const ask = async (sql: string) => await answerOf(session, sql, consistency);
        if (at % sessions.length === node)
          await askLast(one, ask).catch((error: unknown) => {
            throw new Error(`SQL_TEST_SEED=${seed}: ${String(error)}`, { cause: error });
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
          throw new Error(`SQL_TEST_SEED=${seed}, at node ${node + 1}, ${consistency}: ${text}`);
        }
      }
    };
    await Promise.all(sessions.map(askAt));
  });
  return undecided;
}

async function answerOf(session: Session, sql: string, consistency: (typeof LEVELS)[number]): Promise<Answer> {
  const result = await session.execute(sql, { consistency });
  const rows: ResultRow[] = [];
  for await (const { time, values } of result)
    rows.push({
      time: time === undefined ? undefined : BigInt(time),
      values: values.map((value) => (value instanceof Uint8Array ? blobText(value) : value)),
    });
  return {
    names: result.columns.map(({ name }) => name),
    types: result.columns.map(({ type }) => DataType[type as DataTypeName]),
    rows,
  };
}

/** Times and days mean those of the zone. */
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
