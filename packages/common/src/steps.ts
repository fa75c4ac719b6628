/*
 * Work as plain generators, which create no promise unless they must wait. They yield a promise to wait for it, and nothing
 * where they may pause. A stream also yields its items. The driver awaits the promises, and turns pauses into waits when due.
 */

import type { Pacer } from "./time.ts";

// biome-ignore lint/suspicious/noConfusingVoidType: generators that only pause are declared to yield void
type Yielded<Item> = Item | Promise<unknown> | void;

/**
 * Call one from another with `yield*`, never with `for…of`: the outcome of a promise must reach the one that waits. In a
 * `finally` block, only the last statement may wait.
 */
export type Steps<Result, Item = never> = Generator<Yielded<Item>, Result, undefined>;

export type Stream<Item> = Steps<void, Item>;

type Pacing = Pick<Pacer, "isDue" | "pace">;
type Resumable<Result, Item> = Pick<Steps<Result, Item>, "next" | "throw">;
type Step<Result, Item> = IteratorResult<Yielded<Item>, Result>;

export function* waitFor<T>(value: T | Promise<T>): Steps<T> {
  return value instanceof Promise ? ((yield value) as T) : value;
}

/** Runs the steps, and returns a promise only if they must wait. It may throw synchronously. */
export function drive<Result>(steps: Steps<Result>, pacer?: Pacing): Result | Promise<Result> {
  const step = advance(steps, steps.next(), pacer);
  return step instanceof Promise ? step.then(({ value }) => value) : step.value;
}

/** Continues from `step` to the next item or to the end. */
function advance<Result, Item>(
  steps: Resumable<Result, Item>,
  from: Step<Result, Item>,
  pacer: Pacing | undefined,
): IteratorResult<Item, Result> | Promise<IteratorResult<Item, Result>> {
  const step = afterPauses(steps, from, pacer);
  return isReady(step) ? step : advanceLater(steps, step, pacer);
}

async function advanceLater<Result, Item>(
  steps: Resumable<Result, Item>,
  from: Step<Result, Item>,
  pacer: Pacing | undefined,
): Promise<IteratorResult<Item, Result>> {
  let step = from;
  while (!isReady(step)) {
    let outcome: unknown;
    try {
      outcome = await (step.value ?? pacer?.pace());
    } catch (error) {
      step = afterPauses(steps, steps.throw(error), pacer);
      continue;
    }
    step = afterPauses(steps, steps.next(outcome as undefined), pacer);
  }
  return step;
}

function afterPauses<Result, Item>(
  steps: Resumable<Result, Item>,
  from: Step<Result, Item>,
  pacer: Pacing | undefined,
): Step<Result, Item> {
  let step = from;
  while (step.done !== true && step.value === undefined && pacer?.isDue !== true) step = steps.next();
  return step;
}

function isReady<Result, Item>(step: Step<Result, Item>): step is IteratorResult<Item, Result> {
  return step.done === true || (step.value !== undefined && !(step.value instanceof Promise));
}

type Method = "next" | "return" | "throw";
type Next<Item> = IteratorResult<Item, void>;

/**
 * Makes a stream an async generator, so that either kind can read the other. Through `poll`, the items that are ready pass
 * without a promise. As in an async generator, a call waits until the one before it has ended.
 */
export class DrivenStream<Item> implements AsyncGenerator<Item, void> {
  readonly #stream: Stream<Item>;
  readonly #pacer: Pacing | undefined;
  #isRunning = false;
  /** Resolves when the calls that wait have ended. */
  #waiting: Promise<void> | undefined;

  constructor(stream: Stream<Item>, pacer?: Pacing) {
    this.#stream = stream;
    this.#pacer = pacer;
  }

  /** Like `next`, but returns a promise only if the stream must wait. It may throw synchronously. */
  poll(): Next<Item> | Promise<Next<Item>> {
    return this.#resume("next", undefined);
  }

  next(): Promise<Next<Item>> {
    try {
      return Promise.resolve(this.poll());
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async return(): Promise<Next<Item>> {
    return await this.#resume("return", undefined);
  }

  async throw(error: unknown): Promise<Next<Item>> {
    return await this.#resume("throw", error);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  #resume(method: Method, value: unknown): Next<Item> | Promise<Next<Item>> {
    // A listener for an abort that the stream itself causes may close it.
    if (this.#isRunning) return Promise.resolve().then(() => this.#resume(method, value));
    const next = this.#waiting?.then(() => this.#run(method, value)) ?? this.#run(method, value);
    if (next instanceof Promise) {
      const end = (): void => {
        if (this.#waiting === waiting) this.#waiting = undefined;
      };
      const waiting = next.then(end, end);
      this.#waiting = waiting;
    }
    return next;
  }

  #run(method: Method, value: unknown): Next<Item> | Promise<Next<Item>> {
    this.#isRunning = true;
    try {
      const stream = this.#stream;
      return advance(method === "return" ? closing(stream) : stream, stream[method](value as undefined), this.#pacer);
    } finally {
      this.#isRunning = false;
    }
  }
}

/** After `next`, a generator whose `finally` has waited would end, but the one that delegates to it would continue. */
function closing<Item>(stream: Stream<Item>): Resumable<void, Item> {
  return { next: () => stream.return(), throw: (error: unknown) => stream.throw(error) };
}

/** Returns the next item of any async iterator, without a promise if it is a `DrivenStream` that has one ready. */
export function poll<Item>(items: AsyncIterator<Item>): IteratorResult<Item> | Promise<IteratorResult<Item>> {
  return items instanceof DrivenStream ? items.poll() : items.next();
}

/**
 * Runs the steps of `act` for each item of the input, and may pause in between. Like `for await`, it closes the input if it
 * ends early. `first` is an item that was already taken from the input.
 */
export function* forEachItem<In, Out = never>(
  input: AsyncIterator<In>,
  act: (item: In) => Stream<Out>,
  first?: IteratorResult<In>,
): Stream<Out> {
  for (let next = first ?? (yield* waitFor(poll(input))); next.done !== true; next = yield* waitFor(poll(input))) {
    let isComplete = false;
    try {
      yield* act(next.value);
      yield;
      isComplete = true;
    } finally {
      if (!isComplete) yield input.return?.();
    }
  }
}

/** Yields what `map` gives for each item of the input. */
export function flatMapped<In, Out>(input: AsyncIterator<In>, map: (item: In) => Iterable<Out>): Stream<Out> {
  return forEachItem(input, (item) => withPauses(map(item)));
}

/** Yields the items of an async iterator. */
export function itemsOf<Item>(input: AsyncIterator<Item>, first?: IteratorResult<Item>): Stream<Item> {
  return forEachItem(input, alone, first);
}

export function* withPauses<Item>(items: Iterable<Item>): Stream<Item> {
  for (const item of items) {
    yield item;
    yield;
  }
}

function* alone<Item>(item: Item): Stream<Item> {
  yield item;
}
