/* The scenarios of busy-ports.test.ts. Each prints its outcome. */

import { once } from "node:events";
import { readFileSync, readlinkSync, writeFileSync } from "node:fs";
import { connect, createServer, type Server, type Socket } from "node:net";
import { addressOf } from "@ringtide/cli";
import { asRingtideError, assert, nullLogger } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { createNet } from "@ringtide/rpc";
import { createGrpcJsNet } from "@ringtide/rpc/grpc-js";
import { eventually, letTimePass } from "@ringtide/testkit/testing";
import { LocalCluster } from "../../support/local-cluster.ts";
import { PROJECT, runScript, Script, temporaryDirectory } from "../../support/scripts.ts";

const HOST = "127.0.0.1";
const PORT = 40_010;
const OTHER_SERVER = 5000;
const ENVIRONMENT = { logger: nullLogger, metrics: createMetrics(), clock: systemClock };
const SERVICE = { service: "test.Echo", maxMessageBytes: 1000 };

assert(
  readlinkSync("/proc/self/ns/net") !== readlinkSync(`/proc/${process.ppid}/ns/net`),
  "this program changes a sysctl, so it runs in a network namespace of its own",
);

function setEphemeralPorts(first: number, last = first): void {
  writeFileSync("/proc/sys/net/ipv4/ip_local_port_range", `${first} ${last}`);
}

async function listen(port: number, host = HOST): Promise<Server> {
  const server = createServer((socket) => socket.on("error", () => socket.destroy()));
  await once(server.listen(port, host), "listening");
  return server;
}

/** `localPort` would not do, because Node.js binds with SO_REUSEADDR, which lets a server share the port. */
async function hold(port: number): Promise<Socket> {
  setEphemeralPorts(port);
  const socket = connect(OTHER_SERVER, HOST);
  await once(socket, "connect");
  setEphemeralPorts(60_000, 60_999);
  return socket;
}

async function startNode(onWait: (holder: Socket, node: Script) => void): Promise<string> {
  const holders = new Map<number, Socket>();
  for (const port of [18_080, 40_010, 55_560, 6667]) holders.set(port, await hold(port));
  const single = ["--seed_nodes", "self", "--default_replica_num", "1"];
  const node = new Script("start-node.sh", ["-c", `${PROJECT}/conf`, "--home", temporaryDirectory(), ...single]);
  const waited: number[] = [];
  node.child.stdout?.on("data", () => {
    for (const [port, holder] of holders) {
      if (waited.includes(port) || !node.out.includes(`:${port} is in use by an outgoing connection`)) continue;
      waited.push(port);
      onWait(holder, node);
    }
  });
  const isReady = (): boolean => node.err.includes("ready:");
  node.child.stderr?.on("data", () => {
    if (isReady() && !node.child.killed) node.child.kill();
  });
  const { code, err } = await node.finished();
  return code === 0 ? `waited for ${waited.join(", ")}; ${isReady() ? "ready; " : ""}exit code 0` : err;
}

async function basePort(): Promise<string> {
  const holder = await hold(PORT);
  await listen(PORT, "127.0.0.2");
  const directory = ["--dir", temporaryDirectory()];
  const start = new Script("local-cluster.sh", ["start", ...directory, "--nodes", "1", "--base-port", `${PORT}`]);
  start.child.stderr?.on("data", () => {
    if (start.err.includes("waiting") && !holder.destroyed) holder.resetAndDestroy();
  });
  const { code, err } = await start.finished();
  await runScript("local-cluster.sh", ["stop", ...directory]);
  return `${err}exit code ${code}`;
}

/** Holds the IoTDB port, which a node opens after the port on which it reports its status. */
async function latePort(command: string): Promise<string> {
  setEphemeralPorts(60_000, 60_999);
  const cluster = new LocalCluster();
  await cluster.control("start", "--nodes", "1", "--base-port", `${PORT}`);
  try {
    await cluster.control("stop");
    const { iotdb = "", logFile } = cluster.node(1);
    const holder = await hold(addressOf(iotdb).port);
    const launcher = new Script("local-cluster.sh", [...command.split(" "), "--dir", cluster.directory]);
    await eventually("the node waits", () =>
      readFileSync(logFile, "utf8").includes("in use by an outgoing connection"),
    );
    await letTimePass(2000);
    const outcome = launcher.child.exitCode === null ? "waited" : "did not wait";
    holder.resetAndDestroy();
    const { code, err } = await launcher.finished();
    return `${err}${outcome}; exit code ${code}`;
  } finally {
    await cluster.destroy();
  }
}

async function listener(): Promise<string> {
  const errors: string[] = [];
  const pairs = [
    [HOST, HOST],
    ["0.0.0.0", HOST],
    [HOST, "0.0.0.0"],
    ["localhost", "localhost"],
  ] as const;
  for (const [otherHost, host] of pairs) {
    const other = await listen(PORT, otherHost);
    await createNet(ENVIRONMENT)
      .listen({ host, port: PORT }, { ...SERVICE, handlers: {}, maxConnections: 1 })
      .catch((error: unknown) => errors.push(`${asRingtideError(error).code}: ${asRingtideError(error).message}`));
    await once(other.close(), "close");
  }
  return errors.join("\n");
}

async function client(kind: string): Promise<string> {
  setEphemeralPorts(PORT);
  const options = { ...ENVIRONMENT, ...(kind === "tls" && { tls: {} }), ownPorts: kind === "own-port" ? [PORT] : [] };
  const net = kind === "grpc-js" ? createGrpcJsNet(options) : createNet(options);
  const port = kind === "own-port" ? OTHER_SERVER : PORT;
  const code = await net
    .connect({ host: HOST, port }, { ...SERVICE, metadata: {}, connectTimeoutMs: 10_000 })
    .unary("Echo", new Uint8Array(), { timeoutMs: 20_000 })
    .then(String, (error: unknown) => asRingtideError(error).code);
  return `${code}; ${await listen(PORT).then(() => "the port is free", String)}`;
}

const SCENARIOS: Readonly<Record<string, (argument: string) => Promise<string>>> = {
  start: () => startNode((holder) => holder.resetAndDestroy()),
  stop: () => startNode((_, node) => node.child.kill()),
  "base-port": basePort,
  "late-port": latePort,
  listener,
  client,
};

const [name = "", argument = ""] = process.argv.slice(2);
await listen(OTHER_SERVER);
console.log(await SCENARIOS[name]?.(argument));
process.exit(0);
