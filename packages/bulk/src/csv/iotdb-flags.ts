import { RingtideError } from "@ringtide/common";
import { withPasswordFlag } from "@ringtide/common/node";
import yargs from "yargs";
import type { ReadOptions } from "./options.ts";
import { READ_FLAGS, READ_NAMES, readOptionsOf, withListsJoined } from "./read-flags.ts";

const SHARED_NAMES = {
  "-help": "help",
  "-tz": "zone",
  "--timezone": "zone",
  "-ft": "file-type",
  "-type": "file-type",
  "-sql_dialect": "sql-dialect",
  "--username": "user",
};

/** Translates IoTDB's flags to ours. yargs would parse `-tz` as two flags, and a following `-05:00` as more. */
export function withOwnNames(argv: readonly string[], own: Readonly<Record<string, string>>): string[] {
  const names = new Map(Object.entries({ "--zone": "zone", ...SHARED_NAMES, ...own }));
  const given = withListsJoined(withPasswordFlag(argv));
  const words: string[] = [];
  for (let i = 0; i < given.length; i++) {
    const word = given[i] ?? "";
    const name = names.get(word);
    if (name === undefined) words.push(word.replace(/^--[a-z_]+/, (flag) => flag.replaceAll("_", "-")));
    else
      words.push(
        /^-[\d-]+[\s:\d]/.test(given[i + 1] ?? "") || given[i + 1] === "-1" ? `--${name}=${given[++i]}` : `--${name}`,
      );
  }
  return words;
}

/** Parses only the flags that control reading, for the shell and the console. */
export function parseReadFlags(words: readonly string[]): ReadOptions {
  try {
    const flags = yargs(withOwnNames(words, READ_NAMES))
      .options(READ_FLAGS)
      .parserConfiguration({ "duplicate-arguments-array": false })
      .help(false)
      .version(false)
      .strict()
      .fail(false)
      .parseSync();
    return readOptionsOf(flags);
  } catch (error) {
    if (error instanceof RingtideError || !(error instanceof Error)) throw error;
    throw new RingtideError("CONFIG_INVALID_VALUE", error.message.replaceAll(/\s+/g, " "));
  }
}
