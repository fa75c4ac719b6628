import type { AskOptions } from "@ringtide/client";
import type { Address } from "@ringtide/common";
import type { Options } from "yargs";

/** What the command line says. */
export type Arguments = Readonly<Record<string, unknown>>;

export interface Call {
  /** The client port of the node to ask. */
  readonly address: Address;
  /** Who calls. */
  readonly access: AskOptions;
  readonly args: Arguments;
  /** The answer is printed as JSON. */
  readonly isJson: boolean;
  /** Tells a person how far the command is. Goes to standard error. */
  readonly note: (text: string) => void;
}

/** What a command prints: one of the two. */
export interface Answer {
  readonly json: unknown;
  readonly text: string;
  /** The exit code is 1. */
  readonly isBad?: boolean;
  /** The exit code is 2, unless it is 1. */
  readonly isUnknown?: boolean;
}

/** An answer that may be too long for memory. In JSON, each line is an object. */
export interface LongAnswer {
  readonly lines: AsyncIterable<string>;
  /** Asked when all lines are printed: the exit code is 1. */
  readonly isBad?: () => boolean;
}

export interface Command {
  /** Its name and the values after it, as yargs reads them. */
  readonly usage: string;
  readonly describe: string;
  readonly options?: Readonly<Record<string, Options>>;
  /** It is about the asked node, so no other one may answer. */
  readonly isForOneNode?: boolean;
  /** Exit code 1 tells of damage. So it is 2 when no node answers. */
  readonly tellsOfDamage?: boolean;
  readonly run: (call: Call) => Promise<Answer | LongAnswer>;
}
