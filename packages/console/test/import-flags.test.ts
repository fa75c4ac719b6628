import { expect, it } from "vitest";
import { adviceIn, flagsOf, flagsText } from "../src/import/flags.ts";

it.each<[string, string[]]>([
  ["no row shows the order: pass --dates dmy or --dates mdy. Nothing was written", ["--dates dmy", "--dates mdy"]],
  [
    "different series: pass --device-column a --measurement-column b. Nothing",
    ["--device-column a --measurement-column b"],
  ],
  [
    'If that means null, pass --null "I/O Timeout". To store text, pass --type v=TEXT. Nothing',
    ['--null "I/O Timeout"', "--type v=TEXT"],
  ],
  ["If it means null, import with --null v=-999.9", ["--null v=-999.9"]],
  ["if it counts s since 1970: confirm that with -tp s. Nothing", ["-tp s"]],
  ["pass one of --entry a.csv, --entry b.csv, or unpack it", ["--entry a.csv", "--entry b.csv"]],
  ["appears twice: --name-columns stores the second as 'v_2'", ["--name-columns"]],
  ["specify the time zone, as in --zone Europe/Berlin. Nothing", []],
  ["If they are local times, import with --zone", []],
  ["pass --database NAME instead of --into, which stores", []],
])("offers the flags that %j advises", (message, advice) => {
  expect(adviceIn(message)).toEqual(advice);
});

it("splits typed flags as a shell does, and writes them back", () => {
  const flags = flagsOf(String.raw`--null -9999 --name-columns -tp s --null "No data" --null 'it'\''s' --year=2026`);
  expect(flags).toEqual([
    "--null=-9999",
    "--name-columns",
    "--timestamp-precision=s",
    "--null=No data",
    "--null=it's",
    "--year=2026",
  ]);
  expect(flagsOf(flagsText(flags))).toEqual(flags);
});
