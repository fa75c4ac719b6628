import { rmSync } from "node:fs";
import type { NodePorts } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { VERSION } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, expect, it } from "vitest";
import { portsFor } from "../../../support/ports.ts";
import { PROJECT, runScript, Script, temporaryDirectory } from "../../../support/scripts.ts";

const home = temporaryDirectory();
const started: Script[] = [];
afterAll(async () => {
  for (const node of started) await node.end();
  rmSync(home, { recursive: true });
});

const seedOf = ({ meta, data, rpc }: NodePorts) => `127.0.0.1:${meta}:${data}:${rpc}`;

it("a node reports that it is waiting for its seeds, and one whose http_port is in use starts anyway", async () => {
  const [one, two] = await portsFor(2);
  if (one === undefined || two === undefined) throw new Error("no ports");
  const httpPort = one.rpc + 1;
  const start = ({ meta, data, rpc }: NodePorts) => {
    const flags = {
      home: `${home}/${meta}`,
      conf: `${PROJECT}/conf`,
      internal_meta_port: meta,
      internal_data_port: data,
      cluster_rpc_port: rpc,
      http_port: httpPort,
      rpc_port: 0,
      seed_nodes: `${seedOf(one)},${seedOf(two)}`,
      default_replica_num: 2,
    };
    const node = new Script(
      "start-node.sh",
      Object.entries(flags).flatMap(([key, value]) => [`--${key}`, `${value}`]),
    );
    started.push(node);
    return node;
  };
  const nodetool = (...args: string[]) => runScript("nodetool.sh", ["-p", `${one.rpc}`, "status", ...args]);

  const first = start(one);
  let waiting = "";
  await eventually("the first node names the second", async () => {
    const answer = await fetch(`http://127.0.0.1:${httpPort}/ready`).catch(() => undefined);
    expect(answer?.status ?? 503).toBe(503);
    waiting = (await answer?.text()) ?? "";
    return waiting.includes("no response");
  });
  expect(waiting).toMatch(
    /^this node is waiting for the other seeds to form the cluster \(since \d{4}-\d\d-\d\dT[\d:.]+Z\): no response from [\d.:]+\n$/,
  );
  expect(waiting).toContain(`no response from ${seedOf(two)}`);
  expect(await nodetool()).toEqual({ code: 1, out: "", err: `NOT_FORMED: ${waiting}` });
  const json = await nodetool("--format", "json");
  expect(json.code).toBe(1);
  expect(JSON.parse(json.out)).toEqual({
    waiting: { since: expect.any(String) as string, missing: [seedOf(two)], heard: [] },
  });
  // The client library treats a waiting node as unreachable.
  await expect(connect({ addresses: [`127.0.0.1:${one.rpc}`] })).rejects.toMatchObject({
    code: "NET_UNREACHABLE",
    message: waiting.trimEnd(),
  });

  const second = start(two);
  const isReady = (node: Script) => Promise.resolve(node.err.includes("ready: "));
  await eventually("both are ready", async () => (await isReady(first)) && (await isReady(second)));
  expect(second.out).toContain('"message":"not listening for monitoring: cannot open http_port; choose another port"');
  const up = new RegExp(` up +│ ${VERSION} `, "g");
  await eventually("both are up", async () => (await nodetool()).out.match(up)?.length === 2);
});
