import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startTestNode, type TestNode, temporaryDirectory } from "@ringtide/cli/test-node";
import { afterAll, beforeAll, expect, it } from "vitest";
import { runCsvCommand } from "../src/csv-commands.ts";
import { Printed } from "./support.ts";

let node: TestNode;
let directory: string;

beforeAll(async () => {
  directory = temporaryDirectory();
  node = await startTestNode();
});
afterAll(async () => {
  await node.end();
  rmSync(directory, { recursive: true });
});

it.each([
  ["", '"=1+1"', true],
  ["--for-spreadsheets ", `"'=1+1"`, false],
])("has the shell import with repeated flags, and export a formula with '%s'", async (flag, field, hasNote) => {
  const [file, device] = [join(directory, "in.csv"), `root.csv.${hasNote ? "plain" : "guarded"}`];
  writeFileSync(file, "Time,t,v\n2026-03-13T08:00Z,=1+1,Bad\n2026-03-13T09:00Z,a,-999\n2026-03-14T00:00Z,b,1.5\n");
  const printed = new Printed();
  const run = (kind: "import" | "export", rest: string) =>
    runCsvCommand(node.session, { kind, file, rest }, printed.options("table"), new AbortController().signal);
  await run("import", `INTO ${device} --null Bad --null -999`);
  const rows = await (await node.session.execute(`SELECT v FROM ${device}`)).toArray();
  expect(rows.map(({ time, values }) => [Number(time), ...values])).toEqual([[Date.parse("2026-03-14T00:00Z"), 1.5]]);
  await run("export", `${flag}SELECT t FROM ${device}`);
  expect(readFileSync(file, "utf8")).toContain(`,${field}\n`);
  expect(printed.rest.includes("--for-spreadsheets prevents that")).toBe(hasNote);
});
