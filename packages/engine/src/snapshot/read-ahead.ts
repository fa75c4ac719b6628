/** A sequence whose first value is wanted soon. */
export interface Upcoming<T> {
  readonly values: AsyncGenerator<T>;
  /** The memory that reading ahead may use. */
  readonly bytes: number;
  /** Called when the caller gets to this sequence. */
  readonly onTurn: () => void;
}

interface Begun<T> extends Upcoming<T> {
  readonly first: Promise<IteratorResult<T>>;
}

const MAX_BEGUN = 32;

/**
 * Concatenates sequences. The next ones start while the caller consumes the first, up to `maxBytes` in total, so that
 * many short sequences wait for the disk concurrently.
 */
export async function* readAhead<T>(sequences: AsyncIterable<Upcoming<T>>, maxBytes: number): AsyncGenerator<T> {
  const begun: Begun<T>[] = [];
  let bytes = 0;
  try {
    for await (const one of sequences) {
      const first = one.values.next();
      // The error is thrown when the caller reaches this sequence.
      first.catch(() => undefined);
      begun.push({ ...one, first });
      bytes += one.bytes;
      while (begun.length > MAX_BEGUN || (begun.length > 0 && bytes > maxBytes)) {
        yield* valuesOf(begun[0] as Begun<T>);
        bytes -= begun.shift()?.bytes ?? 0;
      }
    }
    for (; begun.length > 0; begun.shift()) yield* valuesOf(begun[0] as Begun<T>);
  } finally {
    await Promise.allSettled(begun.map(({ values }) => values.return(undefined)));
  }
}

async function* valuesOf<T>({ values, first, onTurn }: Begun<T>): AsyncGenerator<T> {
  onTurn();
  const { done, value } = await first;
  if (done === true) return;
  yield value;
  yield* values;
}
