import type { ApplyOutcome } from "@ringtide/engine";

/** The fields of a command, parsed from JSON but not yet validated. */
export type CommandFields = Readonly<Record<string, unknown>>;

/** Validates a command of one part. Returns undefined if the fields are not such a command. */
export type ReadCommand<Command> = (fields: CommandFields) => Command | undefined;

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

export function isTicks(value: unknown): value is string {
  return typeof value === "string" && /^-?\d{1,20}$/.test(value);
}

/** Validates a list in a command. */
export function readEach<T>(
  list: unknown,
  read: (fields: CommandFields) => T | undefined,
  maxLength: number,
): readonly T[] | undefined {
  if (!Array.isArray(list) || list.length > maxLength) return undefined;
  const items = list.map((item) => read(Object(item)));
  return items.every((item) => item !== undefined) ? items : undefined;
}
