import { RingtideError } from "../errors.ts";
import type { TaskPorts } from "../ports/index.ts";

// Functions that the Compute suite runs, on a worker thread or inline.

export function sum(values: Float64Array): number {
  return values.reduce((a, b) => a + b, 0);
}

export async function doubled(values: Float64Array): Promise<Float64Array> {
  return values.map((value) => value * 2);
}

/** Changes its input. The caller must not notice. */
export function spoil(values: Float64Array): number {
  values.fill(-1);
  return values.length;
}

/** Uses both the disk and the clock of its thread. */
export async function isThere(path: string, { disk, clock }: TaskPorts): Promise<boolean> {
  const beganMs = clock.monotonicMs();
  const stat = await disk.stat(path);
  return stat !== undefined && clock.monotonicMs() >= beganMs;
}

export function failWithCode(at: number): never {
  throw new RingtideError("BLOCK_MALFORMED", "no block", { details: { at } });
}

export function failPlainly(): never {
  throw new TypeError("a bug");
}

export function unclonable(): () => void {
  return () => undefined;
}

export const noFunction = 1;
