/** A computation that pauses periodically, so that its caller can yield to the event loop. */
export type Work<T> = Generator<void, T, void>;

export function isWork<T extends object>(made: T | Work<T>): made is Work<T> {
  return "next" in made;
}

/** Runs the work to completion without yielding. Use it only for input that is known to be small. */
export function atOnce<T extends object>(made: T | Work<T>): T {
  if (!isWork(made)) return made;
  let step = made.next();
  while (step.done !== true) step = made.next();
  return step.value;
}
