/** One value for each side of a comparison. */
export interface Pair<T> {
  readonly ours: T;
  readonly theirs: T;
}

/** Runs one round on both sides. The order alternates, because the first side runs on a colder machine. */
export async function runBoth<S, T>(turn: number, sides: Pair<S>, run: (side: S) => Promise<T>): Promise<Pair<T>> {
  if (turn % 2 === 0) {
    const ours = await run(sides.ours);
    return { ours, theirs: await run(sides.theirs) };
  }
  const theirs = await run(sides.theirs);
  return { ours: await run(sides.ours), theirs };
}
