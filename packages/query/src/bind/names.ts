import { type Expression, type PathText, seriesIn } from "@ringtide/sql";

export function measurementsIn(expression: Expression | undefined): readonly PathText[] {
  return seriesIn(expression).filter(({ isTag }) => isTag !== true);
}

export function namesOf(paths: readonly PathText[]): readonly string[] {
  return [...new Set(paths.map(({ text }) => text))];
}
