import type { ApplyOutcome } from "@ringtide/engine";

/**
 * One part of the meta state. `Stored` lists its fields in the state's snapshot; their names must be unique among
 * parts.
 */
export interface MetaPart<Command, Stored extends object> {
  /** Must be deterministic: the outcome may depend only on the command and the state. */
  execute(command: Command): ApplyOutcome;
  /** Omits fields that an older node would not know, as long as they have their initial values. */
  store(): Stored;
  /** Replaces the current state. Fields may be missing if an older node stored them. */
  restore(stored: Partial<Stored>): void;
}
