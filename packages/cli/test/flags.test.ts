import { expect, it } from "vitest";
import { takeStatements } from "../src/shell/arguments.ts";
import { parserOf } from "../src/shell/flags.ts";

const flagsOf = async (...argv: string[]) =>
  parserOf(takeStatements(argv).flags).exitProcess(false).fail(false).parseAsync();

it("refuses invalid flags", async () => {
  const wrong: [string[], string][] = [
    [["-p", "70000"], "--port must be"],
    [["-p", "x"], "--port must be"],
    [["--timeout", "-1"], "--timeout must be"],
    [["--format", "xml"], "Invalid values"],
    [["--encoding", "klingon"], "--encoding: unknown encoding 'klingon'"],
    [["--format", "parquet"], "--format parquet requires --output FILE"],
    [["--format", "csv", "--output"], "--output requires a file name"],
    [["--exact", "--for-spreadsheets"], "are mutually exclusive"],
    [["--nothing"], "Unknown argument: nothing"],
    [["a statement"], "Unknown argument: a statement"],
  ];
  for (const [argv, message] of wrong) await expect(flagsOf(...argv), argv.join(" ")).rejects.toThrow(message);
});

it("accepts IoTDB's -u and -pw together with -p", async () => {
  const flags = await flagsOf("-h", "::1", "-p", "6667", "-u", "root", "-pw", "--secret");
  expect(flags).toMatchObject({ host: "::1", port: 6667, user: "root", password: "--secret" });
});

it("uses a pager by default", async () => {
  expect((await flagsOf()).pager).toBe(true);
  expect((await flagsOf("--no-pager")).pager).toBe(false);
});
