import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { promisify } from "node:util";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { portsFor } from "../support/ports.ts";
import { PROJECT, runScript, temporaryDirectory } from "../support/scripts.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import { PREVIOUS } from "./support/releases.ts";
import { VERSIONS } from "./support/versions.ts";

const RELEASED = `${VERSIONS}/${PREVIOUS.commit}`;
const run = promisify(execFile);

it(`stop-node.sh stops a node of ${PREVIOUS.number}`, async () => {
  const [node] = (await releasedNodes(PREVIOUS.commit, 1)).nodes;
  if (node === undefined) throw new Error("no nodes");
  const home = node.spec.directory;
  node.startWith({ version: "released", settings: { default_replica_num: "1" } });
  await node.prints("ready: ");
  const { pid, ended } = node;
  expect(await runScript("stop-node.sh", ["--home", home])).toEqual({ code: 0, out: `stopped node ${pid}\n`, err: "" });
  expect(await ended).toEqual({ code: 0, signal: null });
});

// The second is the command line of the systemd unit and of the image. Both send their signals to the pid they started.
it.each([["sbin/start-node.sh"], ["bin/ringtide", "start"]])(
  `%s keeps its pid, passes the image's health check, and is stopped by stop-node.sh of ${PREVIOUS.number}`,
  async (script, ...words) => {
    const home = temporaryDirectory();
    onTestFinished(() => rmSync(home, { recursive: true, force: true }));
    const [ports] = await portsFor(1);
    if (ports === undefined) throw new Error("no ports");
    const settings = {
      internal_meta_port: ports.meta,
      internal_data_port: ports.data,
      cluster_rpc_port: ports.rpc,
      http_port: ports.rpc + 1,
      rpc_port: ports.iotdb,
      seed_nodes: `127.0.0.1:${ports.meta}:${ports.data}:${ports.rpc}`,
      default_replica_num: 1,
    };
    const flags = Object.entries(settings).flatMap(([key, value]) => [`--${key}`, `${value}`]);
    const args = [...words, "-c", `${RELEASED}/conf`, "--home", home, ...flags];
    const node = spawn(`${PROJECT}/${script}`, args, { stdio: "ignore" });
    const ended = once(node, "exit");
    onTestFinished(() => void node.kill("SIGKILL"));
    const healthCheck = [`${PROJECT}/bin/container-health.mjs`, `${settings.http_port}`];
    await eventually("the health check passes", () =>
      run(process.execPath, healthCheck).then(
        () => true,
        () => false,
      ),
    );
    const { stdout } = await run(`${RELEASED}/sbin/stop-node.sh`, ["--home", home]);
    expect(stdout).toBe(`stopped node ${node.pid}\n`);
    expect(await ended).toEqual([0, null]);
  },
);
