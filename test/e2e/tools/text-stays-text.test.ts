import { readFileSync } from "node:fs";
import type { LocalClusterState } from "@ringtide/cli";
import { connect, tabletFromArrays } from "@ringtide/client";
import { quotedNode } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { type Finished, runScript } from "../../support/scripts.ts";
import { hasTerminal, Terminal } from "../../support/terminal.ts";

/** Tests that no output turns user text into a terminal command, a forged line, a formula or markup. */

const TEXTS = [
  "\u001b]0;owned\u0007\u001b[2J",
  "\u009b31m",
  "first\r\nFATAL: forged",
  "a\u2028b\u0085c",
  "\u202etxt.exe\u2066",
  '=HYPERLINK("http://example.org";"x")',
  "+1",
  "-1+1",
  "@SUM(A1:A9)",
  "\t=1+1",
  `"double" 'single' \\`,
  "<script>alert(1)</script>",
  "$(touch owned) `touch owned`; touch owned",
  "%n%s",
];
const NAMES = TEXTS.map(quotedNode);

/** Control characters that human-readable output must not contain, except for line feeds. */
const COMMANDS = /(?!\n)[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]/u;

let state: LocalClusterState;
let port: string;

beforeAll(async () => {
  state = await startTestCluster({ nodes: 1 });
  port = rpcAddresses(state)[0]?.split(":")[1] ?? "";
  const session = await connect({ addresses: rpcAddresses(state) });
  const times = TEXTS.map((_, i) => i);
  await session.insert(
    tabletFromArrays({ device: "root.texts.values", times, columns: [{ name: "t", type: "TEXT", values: TEXTS }] }),
  );
  await eventually("all members know such names", () =>
    session.execute(`CREATE TIMESERIES root.texts.${NAMES.at(-4)}.s INT32`).then(
      () => true,
      () => false,
    ),
  );
  for (const name of [...NAMES, "plain"])
    await session.insert(
      tabletFromArrays({
        device: `root.texts.names.${name}`,
        times: [1],
        columns: [{ name, type: "INT32", values: [1] }],
      }),
    );
  await session.close();
});

afterAll(() => endTestCluster(state));

const shell = (format: string, statement: string, ...args: string[]) =>
  runScript("start-cli.sh", ["-p", port, "--format", format, ...args, "-e", statement]);

const STATEMENTS = [
  "SELECT t FROM root.texts.values",
  "SELECT * FROM root.texts.names",
  "SELECT LAST * FROM root.texts",
  "SHOW TIMESERIES root.texts",
  "SHOW DEVICES root.texts",
];

it("tables and JSON have no control characters, and JSON has every text", async () => {
  for (const statement of STATEMENTS) {
    const [table, json] = await Promise.all([shell("table", statement), shell("json", statement)]);
    for (const { code, out, err } of [table, json]) {
      expect(code, err).toBe(0);
      expect(out + err).not.toMatch(COMMANDS);
    }
    expect(table.out.split("\n").filter((line) => !/^(?:[┌│├└].*)?$/.test(line))).toEqual([]);
    for (const line of json.out.trimEnd().split("\n")) JSON.parse(line);
  }
  const { out } = await shell("json", STATEMENTS[0] ?? "");
  const values = out
    .trimEnd()
    .split("\n")
    .map((line) => Object.values(JSON.parse(line) as object)[1]);
  expect(values).toEqual(TEXTS);
});

/** Splits CSV into fields, following RFC 4180. */
function fieldsOf(csv: string): string[] {
  return Array.from(csv.matchAll(/(?:"((?:[^"]|"")*)"|([^",\n]*))(?:,|\n)/g), ([, quoted, plain]) =>
    quoted === undefined ? (plain ?? "") : quoted.replaceAll('""', '"'),
  );
}

/** The note that warns when a spreadsheet would run formulas in the CSV, and says what to do. */
const FORMULA_NOTE = /^note: .*--for-spreadsheets.*\n/m;

it("CSV has every text exactly, and warns when a spreadsheet would treat one as a formula", async () => {
  const texts = (csv: string) =>
    fieldsOf(csv)
      .filter((_, i) => i % 2 === 1)
      .slice(1);
  const values = STATEMENTS[0] ?? "";
  const plain = await shell("csv", values, "-e", values);
  expect(texts(plain.out).slice(0, TEXTS.length)).toEqual(TEXTS);
  expect(plain.err.match(new RegExp(FORMULA_NOTE, "gm"))).toHaveLength(1);
  const exact = await shell("csv", values, "--exact");
  expect(texts(exact.out)).toEqual(TEXTS);
  for (const { err } of [exact, await shell("csv", "SHOW VERSION"), await shell("json", values)])
    expect(err).not.toMatch(FORMULA_NOTE);
});

it("CSV for spreadsheets has no formulas", async () => {
  for (const statement of STATEMENTS) {
    const { out, err } = await shell("csv", statement, "--for-spreadsheets");
    expect(err).not.toMatch(FORMULA_NOTE);
    expect(fieldsOf(out).length).toBeGreaterThan(3);
    expect(fieldsOf(out).filter((field) => /^["\s]*[=+\-@\t\r]/.test(field))).toEqual([]);
  }
});

it("errors and notes keep quoted texts on one line", async () => {
  const quoted = (text: string) => `'${text.replaceAll("\\", "\\\\").replaceAll("'", "''")}'`;
  const statements = TEXTS.flatMap((text) => [
    `SELECT t FROM root.texts.values WHERE ${quoted(text)}`,
    `INSERT INTO root.texts.names.${NAMES[0]}(time, ${NAMES[0]}) VALUES (2, ${quoted(text)})`,
    `${text} is no statement`,
  ]);
  const missing = NAMES.map((name) => `SELECT x FROM root.nowhere.${name}`);
  const ended: Finished[] = [];
  for (const format of ["table", "csv"])
    ended.push(await shell(format, [...statements, ...missing].join(";\n"), "--continue"));
  for (const { err } of ended) {
    expect(err).not.toMatch(COMMANDS);
    // An SQL error is followed by the offending line and a pointer to the mistake. Ignore both.
    expect(err.replaceAll(/^.*\n *\^+$/gm, "")).not.toMatch(/^FATAL/m);
    expect(err.length).toBeGreaterThan(1000);
  }
});

it("nodetool has no control characters in tables, JSON and errors", async () => {
  const paths = NAMES.filter((name) => COMMANDS.test(name)).map((name) => `root.texts.names.${name}`);
  for (const path of [...paths, "root.\u001b[2J\nFATAL: forged"])
    for (const format of ["table", "json"]) {
      const { out, err } = await runScript("nodetool.sh", ["-p", port, "--format", format, "host", "--path", path]);
      expect(out + err).not.toBe("");
      expect(out + err).not.toMatch(COMMANDS);
      expect(out + err).not.toMatch(/^FATAL/m);
    }
});

it("monitoring pages are plain text, and do not echo the request", async () => {
  for (const page of ["ready", "metrics", "%3Cscript%3E", "<script>"]) {
    const answer = await fetch(`http://127.0.0.1:${Number(port) + 1}/${page}`);
    expect(answer.headers.get("content-type")).toMatch(/^text\/plain/);
    expect(answer.headers.get("x-content-type-options")).toBe("nosniff");
    expect(await answer.text()).not.toMatch(/script(?!ion)/);
  }
});

it("the node's log has one JSON object per line", () => {
  const lines = readFileSync(state.nodes[0]?.logFile ?? "", "utf8")
    .trimEnd()
    .split("\n");
  expect(lines.filter((line) => !line.startsWith("{") && !line.startsWith("ready: "))).toEqual([]);
  expect(lines.filter((line) => COMMANDS.test(line))).toEqual([]);
});

it("scripts treat directory names literally", async () => {
  const home = "/nowhere/$(touch owned) `x` 'a' \\033[2J \u001b[2J";
  const [stopped, refused, missing] = await Promise.all([
    runScript("stop-node.sh", ["--home", home]),
    runScript("start-node.sh", ["-c", home]),
    runScript("local-cluster.sh", ["stop", "--dir", home]),
  ]);
  expect(stopped).toEqual({ code: 0, out: `no node of ${home.replace("\u001b", "?")} runs\n`, err: "" });
  expect(refused.err).toContain(home.replace("\u001b", "\\u001b"));
  expect(missing.err).toMatch(/--dir '.*'\\''a'\\''.*'\n$/);
  expect(refused.err + missing.err).not.toMatch(COMMANDS);
});

async function queryCount(): Promise<number> {
  const metrics = await (await fetch(`http://127.0.0.1:${Number(port) + 1}/metrics`)).text();
  return Array.from(metrics.matchAll(/^ringtide_statement_seconds_count\S* (\d+)$/gm)).reduce(
    (sum, [, count]) => sum + Number(count),
    0,
  );
}

it.runIf(hasTerminal)("completion offers no name with terminal control sequences", async () => {
  const { directory } = state;
  const terminal = new Terminal(`sbin/start-cli.sh -p ${port}`, { columns: 120, home: directory });
  try {
    await terminal.sees("ringtide> ");
    terminal.type("SELECT * FROM root.texts.names.");
    await terminal.sees("names.");
    // The first Tab shows nothing, and two that arrive together count as pasted text.
    const before = await queryCount();
    terminal.type("\t");
    await eventually("the shell has asked for the names", async () => (await queryCount()) > before);
    terminal.type("\t");
    await terminal.sees("<script>");
    expect(terminal.screen).not.toContain("owned\u0007");
  } finally {
    terminal.type("\u0003");
    terminal.type("exit\r");
    await terminal.ended();
  }
});
