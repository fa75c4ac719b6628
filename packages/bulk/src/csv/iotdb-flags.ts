import { withPasswordFlag } from "@ringtide/common/node";
import { withListsJoined } from "./read-flags.ts";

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
