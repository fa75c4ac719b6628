import { type Answer, answerOf, type Cell, firstDifference, hasRows, type SameCell, sameCell } from "./answers.ts";
import { KNOWN } from "./known.ts";
import { ask } from "./servers.ts";
import { featuresOf, type Statement, simpler } from "./statement.ts";

export interface Urls {
  readonly influxDb: string;
  readonly ringtide: string;
}

interface Verdict {
  readonly statement: Statement;
  readonly theirs: Answer;
  readonly ours: Answer;
  /** Undefined if the answers are equal. */
  readonly difference: string | undefined;
  /** The name of the rule in `known.ts` that explains the difference. */
  readonly kind: string | undefined;
}

/** Shortening a statement takes about 20 requests. */
const MAX_SHORTENED = 200;
const ATTEMPTS_WITH_NOW = 3;

const isFailure = ({ difference, kind }: Verdict): boolean => difference !== undefined && kind === undefined;

/** An aggregate without windows has the lower bound as its time, and `now()` is not the same in both servers. */
const sameAtAnotherNow: SameCell = (theirs, ours, column) => {
  const timeOf = (cell: Cell): number => (typeof cell === "string" ? Date.parse(cell) : Number(cell));
  // About 20 s in any unit, and the points near the present are 20 minutes apart.
  return column === "time" ? Math.abs(timeOf(theirs) / timeOf(ours) - 1) < 1e-8 : sameCell(theirs, ours, column);
};

async function judge(urls: Urls, statement: Statement, attempt = 1): Promise<Verdict> {
  const { text } = statement;
  const responses = await Promise.all([ask(urls.influxDb, statement), ask(urls.ringtide, statement)]);
  const [theirs, ours] = [answerOf(responses[0]), answerOf(responses[1])];
  if (theirs.status === 0) throw new Error(`InfluxDB did not answer ${text}: ${theirs.error}`);
  const usesNow = text.includes("now()");
  const difference = firstDifference(theirs, ours, usesNow && !/\btime\(/.test(text) ? sameAtAnotherNow : sameCell);
  // A bound may have passed a point or the edge of a window between the two requests.
  if (difference !== undefined && usesNow && attempt < ATTEMPTS_WITH_NOW) return judge(urls, statement, attempt + 1);
  const kind = difference && Object.keys(KNOWN).find((name) => KNOWN[name]?.({ text, theirs, ours }));
  return { statement, theirs, ours, difference, kind };
}

/** Removes parts of the statement as long as it fails in the same way. */
async function shortened(urls: Urls, verdict: Verdict): Promise<Verdict> {
  const errorsOf = ({ theirs, ours }: Verdict): string => `${theirs.error === undefined} ${ours.error === undefined}`;
  for (const statement of simpler(verdict.statement)) {
    const other = await judge(urls, statement);
    if (isFailure(other) && errorsOf(other) === errorsOf(verdict)) return shortened(urls, other);
  }
  return verdict;
}

export interface Outcome {
  readonly total: number;
  /** The equal answers, by what they are. */
  readonly equal: { rows: number; empty: number; error: number };
  readonly known: Map<string, number>;
  readonly failures: Verdict[];
}

export async function compare(urls: Urls, statements: readonly Statement[]): Promise<Outcome> {
  const outcome: Outcome = {
    total: statements.length,
    equal: { rows: 0, empty: 0, error: 0 },
    known: new Map(),
    failures: [],
  };
  const { equal, known, failures } = outcome;
  for (const statement of statements) {
    const verdict = await judge(urls, statement);
    const { theirs, kind } = verdict;
    if (isFailure(verdict)) failures.push(failures.length < MAX_SHORTENED ? await shortened(urls, verdict) : verdict);
    else if (kind !== undefined) known.set(kind, (known.get(kind) ?? 0) + 1);
    else equal[theirs.error !== undefined ? "error" : hasRows(theirs) ? "rows" : "empty"]++;
  }
  return outcome;
}

function describe({ statement: { text, parameters }, difference }: Verdict): string {
  const query = String(new URLSearchParams(parameters));
  return `  ${text}${query === "epoch=ms" ? "" : `  [--parameters '${query}']`}\n      ${difference}`;
}

/** Returns the shortest failures of each group of similar statements, largest group first, and then the counts. */
export function report({ total, equal, known, failures }: Outcome, examples = 2): string {
  const isRefusal = ({ theirs, ours }: Verdict): boolean => theirs.error === undefined && ours.error !== undefined;
  const groupOf = (verdict: Verdict): string => {
    if (isRefusal(verdict)) return `refused: ${verdict.ours.error?.replace(/\d+|'[^']*'|"[^"]*"/g, "_").slice(0, 60)}`;
    return verdict.theirs.error === undefined ? featuresOf(verdict.statement) : "InfluxDB refuses";
  };
  const groups = [...Map.groupBy(failures, groupOf)].sort(([, a], [, b]) => b.length - a.length);
  const refused = failures.filter(isRefusal).length;
  return [
    ...groups.flatMap(([name, members]) => [
      `DIFFERENT ${members.length} × ${name}`,
      ...members
        .sort((a, b) => a.statement.text.length - b.statement.text.length)
        .slice(0, examples)
        .map(describe),
    ]),
    ...Array.from(known, ([kind, count]) => `KNOWN ${count} × ${kind}`),
    `${failures.length - refused} differ and ${refused} are refused for no known reason`,
    `of the equal answers, ${equal.rows} have rows, ${equal.empty} have none, and ${equal.error} are errors`,
    `${equal.rows + equal.empty + equal.error} of ${total} equal`,
  ].join("\n");
}
