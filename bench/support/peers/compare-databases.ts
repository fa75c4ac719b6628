import { percentile } from "../figures.ts";
import type { Case } from "../query-cases.ts";
import { repeat } from "../timing.ts";
import { type Pair, runBoth } from "../turns.ts";
import type { Figure } from "./figures.ts";
import { type Ingest, measureIngest, type Side, settle } from "./side.ts";

/** Warm-up per query. It can be short, because the queries share most of their code. */
const WARM_UP_MS = 1000;
/** Warm-up in later rounds, when both sides are already JIT-compiled. */
const SHORT_WARM_UP_MS = 200;
/** Time limit for queries that take seconds. */
const LIMIT_MS = 2500;

export interface ComparisonOptions {
  readonly turns: number;
  readonly repetitions: number;
  /** The queries that both sides support. */
  readonly queries: readonly Case[];
}

/** In each round, both sides ingest one pass and then run the queries. */
export async function compareDatabases(sides: Pair<Side>, options: ComparisonOptions): Promise<Figure[]> {
  await runBoth(0, sides, settle);
  const ingests: Pair<Ingest>[] = [];
  const queries = options.queries.map((query) => ({ query, asked: 0, turns: [] as Pair<number>[] }));
  for (let turn = 0; turn < options.turns; turn++) {
    ingests.push(await runBoth(turn, sides, measureIngest));
    const repetitions = {
      warmUpMs: turn === 0 ? WARM_UP_MS : SHORT_WARM_UP_MS,
      repetitions: options.repetitions,
      limitMs: LIMIT_MS,
    };
    for (const each of queries) {
      const medianMs = async (side: Side) =>
        percentile(await repeat(() => side.timeQuery(each.query, each.asked++), repetitions), 0.5);
      each.turns.push(await runBoth(turn, sides, medianMs));
    }
  }
  const ingestFigure = (name: string, isBetter: Figure["isBetter"], key: keyof Ingest): Figure => ({
    name,
    isBetter,
    turns: ingests.map(({ ours, theirs }) => ({ ours: ours[key], theirs: theirs[key] })),
  });
  return [
    ingestFigure("ingest, M points/s acknowledged", "higher", "acknowledgedMillionsPerSecond"),
    ingestFigure("ingest, M points/s until readable", "higher", "readableMillionsPerSecond"),
    ingestFigure("server CPU seconds per M points", "lower", "cpuSecondsPerMillion"),
    ...queries.map(({ query, turns }): Figure => ({ name: `${query.name}, ms`, isBetter: "lower", turns })),
  ];
}
