import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, rmSync } from "node:fs";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { portsFor } from "../../support/ports.ts";
import { PROJECT, temporaryDirectory } from "../../support/scripts.ts";

const hasFullDevice = existsSync("/dev/full");
if (!hasFullDevice) console.warn("SKIPPED: a node whose log's disk is full. There is no /dev/full here.");

it.runIf(hasFullDevice)("a node whose log output hits a full disk starts, and exits cleanly on SIGTERM", async () => {
  const home = temporaryDirectory();
  const [ports] = await portsFor(1);
  const flags = {
    home,
    cluster_rpc_ip: "127.0.0.1",
    internal_meta_port: ports?.meta,
    internal_data_port: ports?.data,
    cluster_rpc_port: ports?.rpc,
    http_port: 0,
    rpc_port: 0,
    seed_nodes: `127.0.0.1:${ports?.meta}:${ports?.data}:${ports?.rpc}`,
    default_replica_num: 1,
    log_level: "debug",
  };
  const args = Object.entries(flags).flatMap(([key, value]) => [`--${key}`, String(value)]);
  const command = [
    "-c",
    'exec "$0" "$@" >/dev/full',
    `${PROJECT}/sbin/start-node.sh`,
    "-c",
    `${PROJECT}/conf`,
    ...args,
  ];
  const node = spawn("bash", command, { stdio: ["ignore", "ignore", "pipe"] });
  const ended = once(node, "exit");
  onTestFinished(async () => {
    node.kill("SIGKILL");
    await ended;
    rmSync(home, { recursive: true });
  });
  let err = "";
  node.stderr.on("data", (text) => {
    err += String(text);
  });
  await eventually(`ready: ${err}`, () => Promise.resolve(err.includes("ready: ")));
  node.kill("SIGTERM");
  expect(await ended).toEqual([0, null]);
});
