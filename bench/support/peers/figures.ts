import { printColumns, type Range, range, short } from "../figures.ts";
import type { Pair } from "../turns.ts";

/** One metric, measured on both sides in every round. */
export interface Figure {
  readonly name: string;
  readonly isBetter: "higher" | "lower";
  readonly turns: readonly Pair<number>[];
}

export interface ComparedFigure {
  readonly name: string;
  readonly ours: Range;
  readonly theirs: Range;
  /** The per-round ratio, oriented so that Ringtide is ahead above 1. */
  readonly ratio: Range;
}

export function compare({ name, isBetter, turns }: Figure): ComparedFigure {
  return {
    name,
    ours: range(turns.map(({ ours }) => ours)),
    theirs: range(turns.map(({ theirs }) => theirs)),
    ratio: range(turns.map(({ ours, theirs }) => (isBetter === "higher" ? ours / theirs : theirs / ours))),
  };
}

/** Prints a table of the medians over the rounds. */
export function printFigures(peer: string, figures: readonly ComparedFigure[]): void {
  const rows = [
    ["", "Ringtide", peer, "above 1: Ringtide is ahead"],
    ...figures.map(({ name, ours, theirs, ratio }) => [
      name,
      short(ours.median),
      short(theirs.median),
      [ratio.min, ratio.median, ratio.max].map(short).join(" / "),
    ]),
  ];
  printColumns(rows);
}
