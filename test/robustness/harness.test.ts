import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type Server, Socket } from "node:net";
import { connect } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { portsFor } from "../support/ports.ts";
import { Cluster } from "./support/cluster.ts";
import { Load } from "./support/load.ts";
import { LOOPBACK } from "./support/network.ts";
import { connectPinned } from "./support/pinned-session.ts";
import { Proxies } from "./support/proxies.ts";
import { FAST } from "./support/settings.ts";
import { filesAgree, lossOf } from "./support/verify.ts";

/** Injects the errors that the other tests look for, to show that the harness detects them. */
describe("the harness checks", () => {
  let cluster: Cluster;
  let load: Load;
  beforeAll(async () => {
    cluster = await Cluster.start({ program: "server" });
    load = await Load.start({ addresses: cluster.addresses, writers: 3, textBytes: 20 });
    await load.goesOn("the start");
    await load.stop();
    await cluster.caughtUp();
  });
  afterAll(() => cluster?.end());

  it("find every acknowledged row and identical files in a healthy cluster", async () => {
    expect(load.acknowledgedRows).toBeGreaterThan(0);
    expect(await lossOf(cluster, load)).toEqual({ lostRows: 0, wrongRows: 0, examples: [] });
    expect(await filesAgree(cluster)).toBeGreaterThan(0);
  });

  it("detect a file that differs on one node", async () => {
    const groups = `${cluster.node(2).spec.dataDirectory}/groups`;
    const name = readdirSync(groups, { recursive: true, encoding: "utf8" }).find((each) => each.endsWith(".tsfile"));
    const bytes = readFileSync(`${groups}/${name}`);
    writeFileSync(`${groups}/${name}`, Buffer.concat([bytes.subarray(0, -1), Buffer.of((bytes.at(-1) ?? 0) ^ 1)]));
    await expect(filesAgree(cluster, 0)).rejects.toThrow(/the same files/);
    writeFileSync(`${groups}/${name}`, bytes);
    await filesAgree(cluster);
  });

  it("detect a missing row and a wrong value on each node", async () => {
    const device = load.writers[0]?.device;
    const session = await connect({ addresses: cluster.addresses });
    await session.execute(`DELETE FROM ${device}.* WHERE time = 3`);
    await session.execute(`INSERT INTO ${device}(time, v) VALUES (4, -1)`);
    await session.close();
    await cluster.caughtUp();
    const { lostRows, wrongRows, examples } = await lossOf(cluster, load);
    expect({ lostRows, wrongRows }).toEqual({ lostRows: 3, wrongRows: 3 });
    expect(examples).toContain(`${device} at 3 on ${cluster.node(1).rpc}: acknowledged, not found`);
  });

  it("use pinned sessions, which do not fail over while their node is down", async () => {
    const node = cluster.node(2);
    const session = await connectPinned(node.rpc, 500);
    const read = async () =>
      (await session.execute(`SELECT v FROM ${load.writers[0]?.device} WHERE time = 1`)).toArray();
    expect(await read()).toHaveLength(1);
    await node.kill();
    await expect(read()).rejects.toMatchObject({ code: "NET_UNREACHABLE" });
    await cluster.restart(node);
    await eventually(
      "the session is back at its node",
      () =>
        read().then(
          () => true,
          () => false,
        ),
      { limitMs: 30_000 },
    );
    await session.close();
  });
});

describe("the relays", () => {
  let network: Proxies;
  const sockets: Socket[] = [];
  const servers: Server[] = [];
  afterEach(async () => {
    for (const socket of sockets.splice(0)) socket.destroy();
    for (const server of servers.splice(0)) await new Promise((done) => server.close(done));
    await network.close();
  });

  /** One end of a connection, with all the text that it has received. */
  class End {
    readonly socket: Socket;
    text = "";
    isClosed = false;

    constructor(socket: Socket) {
      this.socket = socket;
      sockets.push(socket);
      socket.on("data", (bytes) => {
        this.text += String(bytes);
      });
      socket.on("error", () => undefined);
      socket.on("close", () => {
        this.isClosed = true;
      });
    }
  }

  /** Opens a connection from node 1 to node 2 through a relay. */
  async function connectThrough(): Promise<{ near: End; far: End }> {
    network = new Proxies();
    const ports = await portsFor(2);
    const port = ports[1]?.data ?? 0;
    const accepted = Promise.withResolvers<End>();
    const server = createServer((socket) => accepted.resolve(new End(socket)));
    servers.push(server);
    await new Promise<void>((done) => server.listen(port, LOOPBACK, done));
    await network.open(ports);
    const relay = network.dialOf(1)[`${LOOPBACK}:${port}`] ?? "";
    const socket = new Socket();
    socket.connect(Number(relay.slice(relay.lastIndexOf(":") + 1)), LOOPBACK);
    return { near: new End(socket), far: await accepted.promise };
  }

  const arrives = (end: End, text: string) =>
    eventually(`'${text}' arrives, not '${end.text}'`, () => Promise.resolve(end.text === text), { limitMs: 10_000 });

  it("block only one direction, and deliver the blocked data in order after healing", async () => {
    const { near, far } = await connectThrough();
    near.socket.write("a");
    await arrives(far, "a");
    network.cut(1, 2);
    near.socket.write("b");
    far.socket.write("x");
    await arrives(near, "x");
    near.socket.write("c");
    far.socket.write("y");
    await arrives(near, "xy");
    expect(far.text).toBe("a");
    network.heal();
    await arrives(far, "abc");
  });

  it("delay one direction", async () => {
    const { near, far } = await connectThrough();
    network.slow(1, 2, 150, 0);
    const sinceMs = performance.now();
    near.socket.write("a");
    await arrives(far, "a");
    expect(performance.now() - sinceMs).toBeGreaterThan(140);
  });

  it("reset the connections between two nodes", async () => {
    const { near, far } = await connectThrough();
    network.reset(2, 1);
    await eventually("both ends are closed", () => Promise.resolve(near.isClosed && far.isClosed), { limitMs: 10_000 });
  });
});

it("--fast uses the short timeouts from the manual", () => {
  const manual = readFileSync("docs/operations.md", "utf8");
  const block = /## Faster failover\n.*?```properties\n(.*?)```/s.exec(manual)?.[1] ?? "";
  expect(
    Object.fromEntries(
      block
        .trimEnd()
        .split("\n")
        .map((line) => line.split("=")),
    ),
  ).toEqual(FAST);
});
