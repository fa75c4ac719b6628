/*
 * Work as plain generators, which create no promise unless they must wait. They yield a promise to wait for it, and nothing
 * where they may pause. A stream also yields its items. The driver awaits the promises, and turns pauses into waits when due.
 */

import type { Pacer } from "./time.ts";

// biome-ignore lint/suspicious/noConfusingVoidType: generators that only pause are declared to yield void
type Yielded<Item> = Item | Promise<unknown> | void;

/** In a `finally` block, only the last statement may wait. */
export type Steps<Result, Item = never> = Generator<Yielded<Item>, Result, undefined>;

export type Stream<Item> = Steps<void, Item>;

type Pacing = Pick<Pacer, "isDue" | "pace">;
type Resumable<Result, Item> = Pick<Steps<Result, Item>, "next" | "throw">;
type Step<Result, Item> = IteratorResult<Yielded<Item>, Result>;

/** The `await` of steps. */
export function* waitFor<T>(value: T | Promise<T>): Steps<T> {
  if (!(value instanceof Promise)) return value;
  let result: T | undefined;
  yield value.then((arrived: T) => {
    result = arrived;
  });
  return result as T;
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
    try {
      await (step.value ?? pacer?.pace());
    } catch (error) {
      step = afterPauses(steps, steps.throw(error), pacer);
      continue;
    }
    step = afterPauses(steps, steps.next(), pacer);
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

/**
 * Makes a stream an async generator, so that either kind can read the other. Through `poll`, the items that are ready pass
 * without a promise. As in an async generator, a call waits until the one before it has ended.
 */
export class DrivenStream<Item, Result = void> implements AsyncGenerator<Item, Result> {
  readonly #stream: Steps<Result, Item>;
  readonly #pacer: Pacing | undefined;
  #isRunning = false;
  /** Resolves when the calls that wait have ended. */
  #waiting: Promise<void> | undefined;

  constructor(stream: Steps<Result, Item>, pacer?: Pacing) {
    this.#stream = stream;
    this.#pacer = pacer;
  }

  /** Like `next`, but returns a promise only if the stream must wait. It may throw synchronously. */
  poll(): IteratorResult<Item, Result> | Promise<IteratorResult<Item, Result>> {
    return this.#resume("next", undefined);
  }

  next(): Promise<IteratorResult<Item, Result>> {
    try {
      return Promise.resolve(this.poll());
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async return(): Promise<IteratorResult<Item, Result>> {
    return await this.#resume("return", undefined);
  }

  async throw(error: unknown): Promise<IteratorResult<Item, Result>> {
    return await this.#resume("throw", error);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  #resume(method: Method, error: unknown): IteratorResult<Item, Result> | Promise<IteratorResult<Item, Result>> {
    if (this.#isRunning || this.#waiting !== undefined) return this.#resumeLater(method, error);
    const next = this.#run(method, error);
    return next instanceof Promise ? this.#beforeOthers(next) : next;
  }

  #resumeLater(method: Method, error: unknown): Promise<IteratorResult<Item, Result>> {
    // A listener for an abort that the stream itself causes may close it.
    if (this.#waiting === undefined) return Promise.resolve().then(() => this.#resume(method, error));
    return this.#beforeOthers(this.#waiting.then(() => this.#run(method, error)));
  }

  /** Makes later calls wait for this one. */
  #beforeOthers<T>(call: Promise<T>): Promise<T> {
    const end = (): void => {
      if (this.#waiting === waiting) this.#waiting = undefined;
    };
    const waiting = call.then(end, end);
    this.#waiting = waiting;
    return call;
  }

  #run(method: Method, error: unknown): IteratorResult<Item, Result> | Promise<IteratorResult<Item, Result>> {
    const stream = method === "return" ? closing(this.#stream) : this.#stream;
    this.#isRunning = true;
    try {
      return advance(stream, method === "throw" ? stream.throw(error) : stream.next(), this.#pacer);
    } finally {
      this.#isRunning = false;
    }
  }
}

/** After `next`, a generator whose `finally` has waited would end, but the one that delegates to it would continue. */
function closing<Result, Item>(stream: Steps<Result, Item>): Resumable<Result, Item> {
  return { next: () => stream.return(undefined as Result), throw: (error: unknown) => stream.throw(error) };
}

/** An iterator with `poll` passes the items that are ready without a promise, like a `DrivenStream`. */
type Input<Item> = (AsyncIterator<Item> | Iterator<Item>) & {
  poll?(): IteratorResult<Item> | Promise<IteratorResult<Item>>;
};

/** Returns the next item of any iterator, without a promise if it can. */
export function poll<Item>(items: Input<Item>): IteratorResult<Item> | Promise<IteratorResult<Item>> {
  return items.poll === undefined ? items.next() : items.poll();
}

/** Ends `forEachItem`, like `break`. */
export const STOP: unique symbol = Symbol("stop");

/**
 * Runs the steps of `act` for each item of the input, and may pause in between. Like `for await`, it closes the input if it
 * ends early. Without `act`, it yields the items. `first` is an item that was already taken from the input.
 */
export function* forEachItem<In, Out = never>(
  input: Input<In>,
  act: ((item: In) => Stream<Out> | Steps<typeof STOP | undefined, Out>) | undefined,
  first?: IteratorResult<In>,
): Stream<Out> {
  for (let polled = first ?? poll(input); ; polled = poll(input)) {
    // Most items are ready, and a generator for each would cost as much as a promise.
    const next = polled instanceof Promise ? yield* waitFor(polled) : polled;
    if (next.done === true) return;
    let isComplete = false;
    try {
      if (act === undefined) yield next.value as unknown as Out;
      else if ((yield* act(next.value)) === STOP) return;
      yield;
      isComplete = true;
    } finally {
      if (!isComplete) yield* waitFor(input.return?.());
    }
  }
}

/** Yields what `map` gives for each item of the input. */
export function flatMapped<In, Out>(input: AsyncIterator<In>, map: (item: In) => Iterable<Out>): Stream<Out> {
  return forEachItem(input, (item) => withPauses(map(item)));
}

/** Yields the items of an async iterator. */
export function itemsOf<Item>(input: AsyncIterator<Item>, first?: IteratorResult<Item>): Stream<Item> {
  return forEachItem(input, undefined, first);
}

export function* withPauses<Item>(items: Iterable<Item>): Stream<Item> {
  for (const item of items) {
    yield item;
    yield;
  }
}
