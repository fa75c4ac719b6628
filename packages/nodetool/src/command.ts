import type { AskOptions } from "@ringtide/client";
import type { Address } from "@ringtide/common";
import type { Options } from "yargs";

/** The parsed command line. */
export type Arguments = Readonly<Record<string, unknown>>;

export interface Call {
  /** The client address of the node to contact. */
  readonly address: Address;
  /** All nodes from the command line or the configuration, for a command that chooses among them itself. */
  readonly addresses: readonly Address[];
  /** Credentials and TLS settings. */
  readonly access: AskOptions;
  readonly args: Arguments;
  /** Whether the result is printed as JSON. */
  readonly isJson: boolean;
  /** Reports progress on standard error. */
  readonly note: (text: string) => void;
}

/** The result of a command. Either `json` or `text` is printed. */
export interface Answer {
  readonly json: unknown;
  readonly text: string;
  /** Sets exit code 1. */
  readonly isBad?: boolean;
  /** Sets exit code 2 (inconclusive), unless `isBad` is set. */
  readonly isUnknown?: boolean;
}

/** A streamed result that may not fit in memory. With --json, each line is one object. */
export interface LongAnswer {
  readonly lines: AsyncIterable<string>;
  /** Called after the last line is printed. True sets exit code 1. */
  readonly isBad?: () => boolean;
}

export interface Command {
  /** The name and positional arguments, in yargs syntax. */
  readonly usage: string;
  readonly describe: string;
  /** The end of the command's own help. */
  readonly details?: string;
  readonly options?: Readonly<Record<string, Options>>;
  /** The command applies to the contacted node, so it must not fall back to another. */
  readonly isForOneNode?: boolean;
  /** Exit code 1 means damage, so the command exits with 2 if no node responds. */
  readonly tellsOfDamage?: boolean;
  readonly run: (call: Call) => Promise<Answer | LongAnswer>;
}
