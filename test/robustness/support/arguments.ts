import { parseArgs } from "node:util";
import { FAST } from "./settings.ts";

interface Flag {
  /** The placeholder for the flag's value. A switch has none. */
  readonly value?: string;
  readonly help: string;
}

/** The flags that all commands accept. */
const COMMON: Readonly<Record<string, Flag>> = {
  set: { value: "KEY=VALUE", help: "set a configuration key on all nodes; repeatable" },
  fast: {
    help: `use short timeouts: ${Object.entries(FAST)
      .map((pair) => pair.join("="))
      .join(" ")}`,
  },
  json: { help: "print one JSON object as the last line" },
  help: { help: "show this help" },
};

export interface Arguments {
  readonly values: Readonly<Record<string, string | undefined>>;
  /** The given flags that take no value. */
  readonly switches: ReadonlySet<string>;
  readonly settings: Readonly<Record<string, string>>;
  readonly isJson: boolean;
}

/** Parses the command line of a robustness command. With `--help`, prints the help and returns undefined. */
export function readArguments(usage: string, own: Readonly<Record<string, Flag>>): Arguments | undefined {
  const flags = { ...own, ...COMMON };
  const options = Object.fromEntries(
    Object.entries(flags).map(([name, { value }]) => [
      name,
      { type: value === undefined ? ("boolean" as const) : ("string" as const), multiple: name === "set" },
    ]),
  );
  const { values } = parseArgs({ options, strict: true });
  if (values["help"] === true) {
    const lines = Object.entries(flags).map(
      ([name, { value = "", help }]) => `  ${`--${name} ${value}`.padEnd(22)}${help}`,
    );
    console.log([usage, "", ...lines].join("\n"));
    return undefined;
  }
  const pairs = (values["set"] ?? []) as string[];
  const settings = Object.fromEntries(
    pairs.map((pair) => {
      const equals = pair.indexOf("=");
      if (equals < 1) throw new Error(`--set takes KEY=VALUE, not '${pair}'`);
      return [pair.slice(0, equals), pair.slice(equals + 1)];
    }),
  );
  const texts = Object.entries(values).filter((each): each is [string, string] => typeof each[1] === "string");
  return {
    values: Object.fromEntries(texts),
    switches: new Set(Object.keys(values).filter((name) => values[name] === true)),
    settings: { ...(values["fast"] === true ? FAST : {}), ...settings },
    isJson: values["json"] === true,
  };
}

/** Parses a positive number. */
export function numberOf(text: string | undefined, otherwise: number, flag: string): number {
  const number = text === undefined ? otherwise : Number(text);
  if (!(number > 0)) throw new Error(`--${flag} takes a number above 0, not '${text}'`);
  return number;
}

/** Parses a value that must be one of `words`. */
export function wordOf<T extends string>(text: string | undefined, words: readonly T[], otherwise: T, flag: string): T {
  if (text === undefined) return otherwise;
  const found = words.find((word) => word === text);
  if (found === undefined) throw new Error(`--${flag} takes one of ${words.join(", ")}, not '${text}'`);
  return found;
}

/** Parses a comma-separated selection of `words`. The default is all of them, which `all` also selects. */
export function wordsOf<T extends string>(text: string | undefined, words: readonly [T, ...T[]], flag: string): T[] {
  if (text === undefined || text === "all") return [...words];
  return [...new Set(text.split(",").map((word) => wordOf(word.trim(), words, words[0], flag)))];
}

/** Runs a check. If it throws, the cluster has violated an invariant, and the exit code is 1. */
export async function mustHold(run: () => Promise<void>): Promise<void> {
  try {
    await run();
  } catch (error) {
    console.log(`PROBLEM: ${error instanceof Error ? error.message : error}`);
    process.exitCode = 1;
  }
}

/**
 * Runs a command and exits. Exit code 2 means that the command itself failed, which says nothing about the cluster. On
 * an interrupt, the exit handlers kill everything that it started.
 */
export function runCommand(command: () => Promise<void>): void {
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, () => process.exit(130));
  command().then(
    () => process.exit(process.exitCode ?? 0),
    (error: unknown) => {
      console.error(error instanceof Error ? error.message : error);
      process.exit(2);
    },
  );
}
