/** Subscriptions on a real node. packages/testkit/test/subscriptions.long.test.ts covers delivery and privileges. */

import { spawn, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import type { LocalClusterState } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import type { SentChanges } from "@ringtide/proto";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { PROJECT } from "../../support/scripts.ts";
import { send, urlOf } from "./support.ts";

const PAGE = readFileSync(`${PROJECT}/docs/subscriptions.md`, "utf8");
const hasPython = spawnSync("python3", ["--version"]).status === 0;
if (!hasPython) console.warn("SKIPPED: the manual's consumer in Python; it needs python3");

let cluster: LocalClusterState;
let session: Session;

beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1, flags: { timestamp_precision: "ns" } });
  session = await connect({ addresses: rpcAddresses(cluster), ...NO_TIMEOUTS });
});

afterAll(async () => {
  await session.close();
  await endTestCluster(cluster);
});

const blockOf = (language: string): string => new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, "s").exec(PAGE)?.[1] ?? "";
const next = (name: string, query = "", body = "") =>
  send(`${urlOf(cluster)}/subscriptions/${name}/next${query}`, body);

async function run(...statements: readonly string[]): Promise<void> {
  for (const statement of statements)
    expect(await send(`${urlOf(cluster)}/sql`, statement)).toMatchObject({ status: 200 });
}

it("delivers every type and time exactly", async () => {
  const times = [-(2n ** 62n) - 1n, 5n, 1_775_210_400_123_456_789n];
  const columns = [
    { name: "b", type: "BOOLEAN", values: [true, null, false] },
    { name: "i", type: "INT32", values: [-(2 ** 31), 2 ** 31 - 1, null] },
    { name: "l", type: "INT64", values: [2n ** 53n + 1n, -(2n ** 63n), 2n ** 63n - 1n] },
    { name: "f", type: "FLOAT", values: [Math.fround(0.1), -0, Number.NaN] },
    { name: "d", type: "DOUBLE", values: [Number.MIN_VALUE, -0, Number.NEGATIVE_INFINITY] },
    { name: "t", type: "TEXT", values: ["", '温度 😀 "\\\n\0\u2028', "NaN"] },
    { name: "day", type: "DATE", values: ["2024-02-29", "9999-12-31", null] },
    { name: "at", type: "TIMESTAMP", values: [-1n, null, 1_775_210_400_123_456_789n] },
    { name: "raw", type: "BLOB", values: [Uint8Array.of(0, 0xff), new Uint8Array(0), null] },
  ] as const;
  const device = 'root.exact."ö 1"';
  await run("CREATE SUBSCRIPTION exact ON root.exact.**");
  await session.insert(tabletFromArrays({ device, times, columns }));

  const sent = JSON.parse((await next("exact")).text) as SentChanges;
  expect(sent).toMatchObject({ precision: "ns", hasMore: false });
  expect(sent.changes.flatMap((change) => (change.kind === "rows" ? change.rows : [])).at(-1)).toEqual([
    ...[device, "1775210400123456789", false, null, "9223372036854775807", "NaN", "-Infinity", "NaN"],
    ...[null, "1775210400123456789", null],
  ]);
  const [batch] = await Array.fromAsync(session.subscribe("exact", { endsWhenCaughtUp: true }));
  expect(batch?.changes).toEqual([
    {
      kind: "rows",
      columns: columns.map(({ name, type }) => ({ name, type })),
      rows: times.map((time, row) => ({
        device,
        time: time === 5n ? 5 : time,
        values: columns.map(({ values }) => values[row]),
      })),
    },
  ]);
});

it("names what is wrong with a request", async () => {
  await run("CREATE SUBSCRIPTION strict ON root.strict.**");
  const { token } = JSON.parse((await next("strict")).text) as SentChanges;
  expect(await next("strict", `?ack=${token}&wait_ms=10`)).toMatchObject({ status: 200 });
  await next("strict");
  for (const [answer, status, text] of [
    [await next("unknown"), 404, "there is no subscription unknown"],
    [await next("strict", `?ack=${token}`), 409, "SUBSCRIPTION_TOKEN_OUTDATED"],
    [await next("strict", "?ack=abc"), 400, "SUBSCRIPTION_TOKEN_INVALID"],
    [await next("strict", "?wait_ms=60001"), 400, "from 0 to 60000"],
    [await next("strict", "?token=abc"), 400, "use ack, wait_ms, max_bytes"],
    [await next("strict", "?ack=a", "ack=b"), 400, "given twice"],
    [await next("strict", "", `{"ack":"${token}"}`), 400, "the body must be empty, or a form"],
    [await send(`${urlOf(cluster)}/subscriptions/strict/next`), 405, "use POST"],
  ] as const)
    expect(answer).toMatchObject({ status, text: expect.stringContaining(text) });
});

it.for([
  ["ts", process.execPath, ["--input-type=module-typescript", "-e"]],
  ["python", "python3", ["-c"]],
] as const)(
  "the manual's consumer in %s follows writes and deletions",
  async ([language, command, flags], { skip }) => {
    skip(language === "python" && !hasPython);
    const [create = "", show = "", drop = ""] = blockOf("sql").split("\n");
    const device = `root.plant.${language}`;
    await run(`INSERT INTO ${device}(time, kwh) VALUES (1, 1.5)`, create, show);
    onTestFinished(() => run(drop));
    const code = blockOf(language)
      .replace("127.0.0.1:55560", rpcAddresses(cluster).join())
      .replace("http://127.0.0.1:18080", urlOf(cluster));
    const consumer = spawn(command, [...flags, code], {
      cwd: PROJECT,
      env: { ...process.env, NO_COLOR: "1", no_proxy: "*" },
    });
    onTestFinished(() => void consumer.kill());
    let printed = "";
    for (const stream of [consumer.stdout, consumer.stderr])
      stream.setEncoding("utf8").on("data", (text: string) => {
        printed += text;
      });
    const prints = (line: RegExp) =>
      eventually(`the consumer prints ${line}`, () => {
        expect(consumer.exitCode, printed).toBeNull();
        return line.test(printed);
      });
    await prints(new RegExp(`^upsert ${device} 1 1.5$`, "m"));
    await run(`INSERT INTO ${device}(time, kwh) VALUES (2, 2.5)`);
    await prints(new RegExp(`^upsert ${device} 2 2.5$`, "m"));
    await run(`DELETE FROM ${device}.kwh WHERE time = 2`);
    await prints(new RegExp(`^delete .*'${device}'.* 2 2$`, "m"));
  },
);

it("names a subscription that a new default retention policy leaves behind", async () => {
  const influxql = (q: string) => send(`${urlOf(cluster)}/query?${new URLSearchParams({ q })}`, "");
  await influxql("CREATE DATABASE moved");
  await run("CREATE SUBSCRIPTION moved ON root.moved.**");
  const { text } = await influxql("CREATE RETENTION POLICY month ON moved DURATION INF REPLICATION 1 DEFAULT");
  expect(text).toContain("root.moved/month is not covered by subscription moved");
});

it("shows the lag in the metrics", async () => {
  await run("CREATE SUBSCRIPTION measured ON root.measured.**");
  const { text } = await send(`${urlOf(cluster)}/metrics`);
  expect(text).toMatch(/^ringtide_subscription_lag_seconds\{subscription="measured"\} [\d.]+$/m);
});
