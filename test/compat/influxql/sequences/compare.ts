/* Runs sequences on both servers, shortens those that differ, and reports. */

import { type Answer, firstDifference, hasRows } from "../answers.ts";
import type { Sequence } from "./generate.ts";
import { hasLostSeries, knownKind } from "./known.ts";
import {
  DB,
  formatStep,
  isDeletion,
  isRead,
  isWrite,
  kindOf,
  linesOf,
  OTHER_DB,
  type Step,
  send,
  writeOf,
} from "./steps.ts";

export interface Setup {
  readonly influxDb: string;
  /** The steps go to the nodes in turn, so each change must be in force on all nodes when it returns. */
  readonly nodes: readonly string[];
  readonly afterStep?: (step: Step, theirs: Answer, ours: Answer) => Promise<unknown>;
}

interface Failure {
  /** Ends with the step whose answers differ. */
  readonly steps: readonly Step[];
  readonly difference: string;
  /** The same for similar failures. */
  readonly group: string;
}

interface Run {
  readonly name: string;
  /** The steps with equal answers. */
  readonly equal: { readonly kind: string; readonly hasRows: boolean; readonly isError: boolean }[];
  /** The rule for each step with a known difference. */
  readonly known: string[];
  failure?: Failure;
}

const CONCURRENT_RUNS = 6;
let databaseCount = 0;
let lastDeletion: Promise<unknown> = Promise.resolve();

/** Deletions run one at a time: InfluxDB can fail one with "engine is closed" while it drops another database. */
function sendToInfluxDb(url: string, database: string, step: Step): Promise<Answer> {
  if (!isDeletion(step)) return send(url, database, step);
  const answer = lastDeletion.then(() => send(url, database, step));
  lastDeletion = answer;
  return answer;
}

/** Programs match InfluxDB's error texts, so Ringtide's must contain them. It words syntax errors in its own way. */
function errorDifference(theirs: Answer, ours: Answer): string | undefined {
  if (theirs.error === undefined || theirs.error.startsWith("error parsing query")) return undefined;
  const phrases = theirs.error.replace(/^shard \d+: /, "").split(/: | (?=dropped=)/);
  if (phrases.every((phrase) => ours.error?.includes(phrase))) return undefined;
  return `error: InfluxDB "${theirs.error}", Ringtide "${ours.error}"`;
}

/** Runs the steps in a new database, up to the first difference that no rule explains. */
async function runSequence({ influxDb, nodes, afterStep }: Setup, { name, steps }: Sequence): Promise<Run> {
  const database = `sequence_${process.pid}_${databaseCount++}`;
  const askInfluxDb = (step: Step, suffix = ""): Promise<Answer> => sendToInfluxDb(influxDb, database + suffix, step);
  const askRingtide = (step: Step, index = 0): Promise<Answer> =>
    send(nodes[index % nodes.length] ?? "", database, step);
  const run: Run = { name, equal: [], known: [] };
  for (const [index, step] of steps.entries()) {
    const ours = await askRingtide(step, index);
    // InfluxDB does not get such a deletion, so that both databases keep the same points.
    if (isDeletion(step) && ours.error?.startsWith("no series has the tag")) {
      run.known.push("Ringtide refuses a deletion that matches by a tag which no series has");
      continue;
    }
    const theirs = await askInfluxDb(step);
    if (theirs.status === 0) throw new Error(`${name}: InfluxDB did not answer ${step.text}: ${theirs.error}`);
    await afterStep?.(step, theirs, ours);
    const difference = firstDifference(theirs, ours) ?? errorDifference(theirs, ours);
    if (difference === undefined) {
      run.equal.push({ kind: kindOf(step), hasRows: hasRows(theirs), isError: theirs.error !== undefined });
      continue;
    }
    const found = { step, earlier: steps.slice(0, index), theirs, ours, askInfluxDb, askRingtide };
    const kind = await knownKind(found);
    if (kind === undefined && (await hasLostSeries(found))) {
      run.known.push("InfluxDB loses series that were not deleted, which ends the sequence");
      break;
    }
    if (kind === undefined) {
      const errors = [theirs, ours].map(({ error }) => error?.replace(/\d+/g, "N").slice(0, 24) ?? "no error");
      run.failure = { steps: steps.slice(0, index + 1), difference, group: `${kindOf(step)} (${errors.join("; ")})` };
      break;
    }
    run.known.push(kind);
  }
  const used = steps.some(({ text }) => text.includes(OTHER_DB)) ? [DB, OTHER_DB] : [DB];
  for (const each of used) {
    const drop = { text: `DROP DATABASE ${each}` };
    await Promise.all([askInfluxDb(drop), askRingtide(drop)]);
  }
  return run;
}

export async function compareSequences(setup: Setup, sequences: readonly Sequence[]): Promise<Run[]> {
  const runs: Run[] = [];
  const waiting = sequences.entries();
  const work = async (): Promise<void> => {
    for (const [index, sequence] of waiting) runs[index] = await runSequence(setup, sequence);
  };
  await Promise.all(Array.from({ length: CONCURRENT_RUNS }, work));
  return runs;
}

/** Removes steps, and then lines of writes, as long as the last step fails in the same way. */
async function shortened(setup: Setup, original: Failure): Promise<Failure> {
  let shortest = original;
  const attempt = async (steps: readonly Step[]): Promise<boolean> => {
    const { failure } = await runSequence(setup, { name: "a shortened sequence", steps });
    if (failure?.group !== original.group || failure.steps.length < steps.length) return false;
    shortest = failure;
    return true;
  };
  await attempt(original.steps.filter((step, index, all) => !isRead(step) || index === all.length - 1));
  for (let index = shortest.steps.length - 2; index > 0; index--) await attempt(shortest.steps.toSpliced(index, 1));
  for (const [index, step] of shortest.steps.entries()) {
    let lines = isWrite(step) ? linesOf(step) : [];
    for (let size = lines.length >> 1; size > 0; size >>= 1) {
      for (let start = lines.length - size; start >= 0 && lines.length > size; start -= size) {
        const fewer = lines.toSpliced(start, size);
        if (await attempt(shortest.steps.with(index, writeOf(fewer, step.policy)))) lines = fewer;
      }
    }
  }
  return shortest;
}

function largestFirst<T>(items: readonly T[], keyOf: (item: T) => string): [string, T[]][] {
  return [...Map.groupBy(items, keyOf)].sort(([, a], [, b]) => b.length - a.length);
}

/** Returns shortened examples of each group of failures, and then the counts. */
export async function reportSequences(setup: Setup, runs: readonly Run[], examples = 2): Promise<string> {
  const lines: string[] = [];
  const failures = runs.flatMap(({ name, failure }) => (failure === undefined ? [] : [{ name, ...failure }]));
  for (const [group, members] of largestFirst(failures, ({ group }) => group)) {
    lines.push(`DIFFERENT ${members.length} × ${group}`);
    members.sort((a, b) => a.steps.length - b.steps.length);
    for (const failure of members.slice(0, examples)) {
      const { steps, difference } = await shortened(setup, failure);
      lines.push(`  ${failure.name}: ${difference}`, ...steps.map((step) => `      ${formatStep(step)}`));
    }
    for (const { name, difference } of members.slice(examples, examples + 10)) lines.push(`  ${name}: ${difference}`);
  }
  const equal = runs.flatMap((run) => run.equal);
  const known = runs.flatMap((run) => run.known);
  for (const [kind, steps] of largestFirst(equal, ({ kind }) => kind)) {
    const withRows = steps.filter((step) => step.hasRows).length;
    const errors = steps.filter((step) => step.isError).length;
    lines.push(`EQUAL ${steps.length} × ${kind} (${withRows} with rows, ${errors} errors)`);
  }
  for (const [kind, steps] of largestFirst(known, String)) lines.push(`KNOWN ${steps.length} × ${kind}`);
  const explained = runs.filter((run) => run.failure === undefined && run.known.length > 0).length;
  return [
    ...lines,
    `${equal.length} of ${equal.length + known.length + failures.length} steps equal`,
    `of ${runs.length} sequences, ${runs.length - explained - failures.length} are equal, ${explained} have only known differences, and ${failures.length} differ for no known reason`,
  ].join("\n");
}
