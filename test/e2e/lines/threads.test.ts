import { readdirSync, readFileSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { sendWithRetries, urlOf } from "../http/support.ts";
import { InfluxClient } from "../influxql/support.ts";

const SENDERS = 4;
const LINES = 10_000;

function workerThreads(pid: number): number {
  const names = readdirSync(`/proc/${pid}/task`).map((id) => readFileSync(`/proc/${pid}/task/${id}/comm`, "utf8"));
  return names.filter((name) => name.startsWith("WorkerThread")).length;
}

it.runIf(process.platform === "linux")("a node parses concurrent large bodies on write_threads threads", async () => {
  // With a salt and several groups, a wrong slot hash would send a device to the wrong group.
  const flags = { write_threads: "2", slot_salt: "77", default_replica_num: "1" };
  const state = await startTestCluster({ nodes: 2, flags });
  onTestFinished(() => endTestCluster(state));
  const pid = state.nodes[0]?.pid as number;
  const before = workerThreads(pid);
  const write = async (sender: number): Promise<string> => {
    const lines = Array.from(
      { length: LINES },
      (_, i) => `m,host=h${i % 50} v=${i}i,s="line\nbreak" ${1_700_000_000_000 + sender * LINES + i}000000`,
    );
    const { status, text } = await sendWithRetries(`${urlOf(state)}/write?db=db`, `${lines.join("\n")}\nbad`);
    return `${status} ${text}`;
  };
  for (const response of await Promise.all(Array.from({ length: SENDERS }, (_, sender) => write(sender))))
    expect(response).toMatch(new RegExp(`^400 .*${2 * LINES} points were written: line ${2 * LINES + 1}: `));
  expect(workerThreads(pid) - before).toBeGreaterThanOrEqual(2);
  const client = new InfluxClient(state, "db");
  const sum = (SENDERS * LINES * (LINES - 1)) / 2;
  expect(await client.rows("SELECT count(s), sum(v) FROM m")).toEqual([[0, SENDERS * LINES, sum]]);
});
