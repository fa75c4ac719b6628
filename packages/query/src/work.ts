/** Work that pauses now and then. Whoever runs it may give other tasks a turn at each pause. */
export type Work<T> = Generator<void, T, void>;

export function isWork<T extends object>(made: T | Work<T>): made is Work<T> {
  return "next" in made;
}

/** Runs the work without a pause. Only for input that is known to be small. */
export function atOnce<T extends object>(made: T | Work<T>): T {
  if (!isWork(made)) return made;
  let step = made.next();
  while (step.done !== true) step = made.next();
  return step.value;
}
