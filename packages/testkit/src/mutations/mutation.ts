import type { ScenarioName } from "../sim/scenarios.ts";

/** An injected bug: an edit of one source file that a reviewer might miss. */
export interface Mutation {
  /** Words joined by hyphens. */
  readonly name: string;
  /** Path from the root of the repository. */
  readonly file: string;
  /** Text that occurs exactly once in the file. */
  readonly pattern: string;
  readonly replacement: string;
  /** The bug, in one line. */
  readonly what: string;
  /** The simulator mode that is needed to expose the bug. */
  readonly scenario?: ScenarioName;
}

/**
 * Returns the source with the bug in it. Throws unless the pattern occurs exactly once: a mutation that changes nothing
 * would prove nothing.
 */
export function mutate({ name, file, pattern, replacement }: Mutation, source: string): string {
  const parts = source.split(pattern);
  if (parts.length !== 2)
    throw new Error(
      `mutation ${name}: its pattern occurs ${parts.length - 1} times in ${file}, expected once: ${JSON.stringify(pattern)}`,
    );
  return parts.join(replacement);
}
