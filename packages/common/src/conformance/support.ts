import { afterEach, beforeEach, expect } from "vitest";
import { type ErrorCode, hasCode } from "../errors.ts";
import { type Clock, sleep } from "../ports/index.ts";

/** A limit that only hanging tests reach. It equals that of the test kit, which this package cannot import. */
export const HANG_LIMIT_MS = 120_000;

/** Longer than any test runs. Simulated time can still reach it, so a test can show that nothing waited for it. */
export const DAY_MS = 86_400_000;

/** What every fixture provides besides the implementation under test. */
export interface Disposable {
  dispose(): Promise<void>;
}

/** Creates a fixture before each test of the enclosing describe, and disposes of it afterwards. */
export function fixture<T extends Disposable>(make: () => Promise<T>): () => T {
  let current: T | undefined;
  beforeEach(async () => {
    current = await make();
  });
  afterEach(async () => {
    await current?.dispose();
    current = undefined;
  });
  return () => {
    if (current === undefined) throw new Error("the fixture exists only inside of a test");
    return current;
  };
}

/** Expects the promise to fail with a RingtideError of one of these codes. */
export async function expectCode(work: Promise<unknown>, ...codes: readonly ErrorCode[]): Promise<void> {
  const failure = await work.then(
    (value) => ({ resolvedWith: value }),
    (error: unknown) => error,
  );
  expect(hasCode(failure, ...codes) ? "as expected" : failure, `expected ${codes.join(" or ")}`).toBe("as expected");
}

/** Like `eventually` of the test kit, but polls on the fixture's clock, which may be simulated. */
export async function eventuallyOn(clock: Clock, what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  const endMs = clock.monotonicMs() + HANG_LIMIT_MS;
  while (!(await holds())) {
    if (clock.monotonicMs() > endMs) expect.fail(`not within ${HANG_LIMIT_MS} ms: ${what}`);
    await sleep(clock, 5);
  }
}

/** Bytes that differ from position to position, so that a test notices mixed-up parts. */
export function pattern(length: number, seed = 1): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let i = 0; i < length; i++) bytes[i] = (i * 31 + seed * 17 + (i >>> 8)) & 0xff;
  return bytes;
}

/**
 * ASCII text that gzip shrinks to about half. Flow control counts compressed bytes, so one window has room for thousands
 * of large messages from `pattern`.
 */
export function halfCompressible(length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let i = 0, state = 1; i < length; i++) {
    state = Math.imul(state, 1_664_525) + 1_013_904_223;
    bytes[i] = 0x40 + (state >>> 28);
  }
  return bytes;
}
