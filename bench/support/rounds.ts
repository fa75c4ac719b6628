import { percentile, printColumns, short } from "./figures.ts";

/** The figures of one system in one round. A figure that the system lacks is undefined. */
export type Round<Key extends string> = Readonly<Record<Key, number | undefined>>;

export interface Column<Key extends string> {
  readonly title: string;
  readonly rounds: readonly Round<Key>[];
}

function medianOf(values: readonly (number | undefined)[]): number | undefined {
  const isComplete = values.every((value): value is number => Number.isFinite(value));
  return isComplete ? percentile(values, 0.5) : undefined;
}

/**
 * Prints the median of each figure, and the median of its ratios to the column `baseline` in the same round. Returns
 * the medians by title.
 */
export function printRounds<Key extends string>(
  heading: string,
  labels: Readonly<Record<Key, string>>,
  columns: readonly Column<Key>[],
  baseline: number,
): Record<string, Round<Key>> {
  const keys = Object.keys(labels) as Key[];
  const base = columns[baseline] as Column<Key>;
  const cellOf = ({ rounds }: Column<Key>, key: Key): string => {
    const median = medianOf(rounds.map((round) => round[key]));
    if (median === undefined) return "-";
    const ratio = medianOf(rounds.map((round, turn) => Number(round[key]) / Number(base.rounds[turn]?.[key])));
    return rounds === base.rounds || ratio === undefined ? short(median) : `${short(median)} (${short(ratio)}x)`;
  };
  console.log(columns.length > 1 ? `\nin parentheses, the figure divided by that of ${base.title}` : "");
  printColumns([
    [heading, ...columns.map(({ title }) => title)],
    ...keys.map((key) => [labels[key], ...columns.map((column) => cellOf(column, key))]),
  ]);
  const mediansIn = ({ rounds }: Column<Key>): Round<Key> =>
    Object.fromEntries(keys.map((key) => [key, medianOf(rounds.map((round) => round[key]))])) as Round<Key>;
  return Object.fromEntries(columns.map((column) => [column.title, mediansIn(column)]));
}
