import { readFileSync } from "node:fs";
import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { type Answer, type Ask, throughEndpoint, throughSession } from "../../manuals/answers.ts";
import { REFUSED, readExamples } from "../../manuals/read.ts";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { compareWithManual } from "../../support/manual-table.ts";
import { PROJECT } from "../../support/scripts.ts";

/* Each table row of docs/iotdb-compatibility.md has a test ("proof") in manuals/page.txt, which explains its format. */

const read = (path: string) => readFileSync(`${PROJECT}/${path}`, "utf8");
const MARKS = [
  "<!-- begin of the counts: test/e2e/iotdb/iotdb-compatibility.test.ts writes them -->",
  "<!-- end of the counts -->",
] as const;
const RELEASES = { "0.12": "V_0_12", "0.13": "V_0_13", "1.0": "V_1_0" };
const MESSAGE_BYTES = 1024 * 1024;

/** The rows of the page's tables, without their header rows. */
const ROWS = read("docs/iotdb-compatibility.md")
  .replace(new RegExp(`${MARKS[0]}[^]*${MARKS[1]}`), "")
  .split(/^## /m)
  .flatMap((section) =>
    Array.from(section.matchAll(/^\|(?!-)(.*)\|\n(?!\|-)/gm), ([, row = ""]) => {
      const [name = "", verdict = ""] = row.split(/(?<!\\)\|/).map((cell) => cell.trim());
      return { section: section.slice(0, section.indexOf("\n")), name, verdict };
    }),
  );

const PROOFS = read("test/manuals/page.txt")
  .split(/^## /m)
  .slice(1)
  .map((block) => block.trim().split("\n"))
  .map((lines) => ({
    names: [lines[0] ?? "", ...lines.flatMap((line) => (line.startsWith("+ ") ? line.slice(2) : []))],
    steps: lines.slice(1).filter((line) => !line.startsWith("+ ")),
  }));

let state: LocalClusterState | undefined;
let session: Session;
const clients: IotdbClient[] = [];
const askers = new Map<string, Ask>();

beforeAll(async () => {
  state = await startTestCluster({ nodes: 1, flags: { raft_log_buffer_size: String(MESSAGE_BYTES / 4) } });
  session = await connect({ addresses: rpcAddresses(state), zone: "UTC" });
  askers.set("own", throughSession(session));
  for (const [release, version] of Object.entries(RELEASES)) {
    const client = await IotdbClient.connect(state.nodes[0]?.iotdb ?? "", version);
    clients.push(client);
    askers.set(release, throughEndpoint(client));
  }
  const berlin = await IotdbClient.connect(state.nodes[0]?.iotdb ?? "", "V_0_13");
  await berlin.call("setTimeZone", { request: { zone: "Europe/Berlin" } });
  clients.push(berlin);
  askers.set("berlin", throughEndpoint(berlin));
});

afterAll(async () => {
  for (const client of clients) client.close();
  await session.close();
  await endTestCluster(state);
});

it("each row has a proof, and each proof a row", () => {
  const elsewhere = readExamples(REFUSED).map(({ name }) => name);
  const proven = PROOFS.flatMap(({ names }) => names);
  const has = (row: string) => (name: string) => row.startsWith(name);
  const lacking = ROWS.filter(({ name }) => !proven.some(has(name)) && !elsewhere.some((one) => name.includes(one)));
  expect(lacking.map(({ name }) => name)).toEqual([]);
  expect(proven.filter((name) => !ROWS.some((row) => has(row.name)(name)))).toEqual([]);
});

it("the counts are right", () => {
  const judged = ROWS.flatMap(({ section, verdict }) => {
    if (section === "Calls" || section === "Statements") return { section, verdict };
    if (section === "Queries from IoTDB's manuals") return { section, verdict: "refused" };
    return section === "Differences in results" ? { section, verdict: "differs" } : [];
  });
  const verdicts = ["works", "differs", "refused"];
  expect(judged.filter(({ verdict }) => !verdicts.includes(verdict))).toEqual([]);
  const lineOf = (name: string, rows: typeof judged) =>
    `| ${name} | ${verdicts.map((one) => rows.filter(({ verdict }) => verdict === one).length).join(" | ")} |`;
  const lines = Array.from(
    Map.groupBy(judged, ({ section }) => section),
    ([section, rows]) => lineOf(section, rows),
  );
  const head = [`| Section | ${verdicts.join(" | ")} |`, "|---|--:|--:|--:|"];
  compareWithManual("iotdb-compatibility.md", MARKS, [...head, ...lines, lineOf("all", judged)].join("\n"));
});

function check(answer: Answer, wanted: string, step: string): void {
  const [mark, text] = [wanted.charAt(0), wanted.slice(2)];
  expect("error" in answer ? answer.error : undefined, step).toEqual(
    mark === "!" ? expect.stringContaining(text) : undefined,
  );
  if ("error" in answer) return;
  const rows = answer.rows.map((row) => row.join(" ")).join(" / ");
  if (mark === "^") expect(answer.columns.join(" "), step).toBe(text);
  if (mark === "=") expect(rows, step).toBe(text);
  if (mark === "~") expect(rows, step).toContain(text);
}

it.each(PROOFS.map((proof, at) => ({ ...proof, group: `root.g${at}` })))("$names.0", async ({ steps, group }) => {
  for (const step of steps.map((line) => line.replaceAll("$g", group))) {
    const [, file, title = ""] = /^@ (\S+): (.*)/.exec(step) ?? [];
    if (file !== undefined) {
      expect(read(file).includes(title), step).toBe(true);
      continue;
    }
    const [, who = "", sql = "", wanted = ""] = /^([^>]+)> (.*?)(?: {2}([=^~!].*))?$/.exec(step) ?? [];
    for (const asker of who === "all" ? Object.keys(RELEASES) : who.split(" "))
      check(await (askers.get(asker) ?? expect.unreachable(step))(sql), wanted, `${asker}: ${sql}`);
  }
});

async function loggedIn(): Promise<IotdbClient> {
  const client = await IotdbClient.connect(state?.nodes[0]?.iotdb ?? "", "V_1_0");
  clients.push(client);
  return client;
}

it("a session keeps 1,000 results", async () => {
  const client = await loggedIn();
  const queries: bigint[] = [];
  for (let i = 0; i <= 1000; i++) queries.push((await client.execute("SHOW VERSION")).query ?? 0n);
  const fetch = async (query = 0n) => (await client.call("fetchResults", { request: { fetchSize: 1, query } })).status;
  expect([(await fetch(queries[0])).code, (await fetch(queries[1])).code]).toEqual([714, 200]);
});

it("closes connections whose messages are too long, alone or together", async () => {
  /** Returns all but the last byte of a message of this size. */
  const begun = (bytes: number) => {
    const message = Buffer.alloc(4 + bytes - 1);
    message.writeUInt32BE(bytes);
    return message;
  };
  await expect((await loggedIn()).send(begun(2 * MESSAGE_BYTES))).rejects.toThrow();
  const senders = await Promise.all(Array.from({ length: 5 }, loggedIn));
  for (const { socket } of senders) socket.write(begun(MESSAGE_BYTES));
  await eventually("one of five is closed", async () => senders.some(({ socket }) => socket.destroyed));
  expect(senders.some(({ socket }) => !socket.destroyed)).toBe(true);
  for (const sender of senders) sender.close();
});
