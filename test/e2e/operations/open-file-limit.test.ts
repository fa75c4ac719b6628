import { once } from "node:events";
import { readdirSync, renameSync } from "node:fs";
import { connect as connectHttp2 } from "node:http2";
import { connect as connectTcp, type Socket } from "node:net";
import { addressOf } from "@ringtide/cli";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import mqtt from "mqtt-packet";
import { expect, it, onTestFinished } from "vitest";
import type { NodeProcess, Settings } from "../../robustness/support/node-process.ts";
import { NO_TIMEOUTS } from "../../support/cluster.ts";
import { nodesOn } from "../../support/nodes.ts";
import { runScript } from "../../support/scripts.ts";

const HOST = "127.0.0.1";
const REFUSAL = /open file limit of 1024 leaves room for \d+ client connections/;

function start(node: NodeProcess, limit: number, settings: Settings): Promise<void> {
  node.startWith({ settings, command: ["sh", "-c", `ulimit -n ${limit} && exec "$@"`, "sh"] });
  return node.prints("ready: clients on");
}

async function sessionAt(node: NodeProcess): Promise<Session> {
  const session = await connect({ addresses: [node.rpc], ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  return session;
}

async function doctor(node: NodeProcess): Promise<string> {
  const { out, err } = await runScript("nodetool.sh", ["-p", `${node.spec.ports.rpc}`, "doctor"]);
  return out.replaceAll(/\n +/g, " ") + err;
}

async function openSocket(address: string): Promise<Socket> {
  const socket = connectTcp(addressOf(address));
  onTestFinished(() => void socket.destroy());
  await once(socket, "connect");
  return socket.on("error", () => socket.destroy()).resume();
}

async function openHttp2(port: number): Promise<void> {
  const session = connectHttp2(`http://${HOST}:${port}`);
  onTestFinished(() => session.destroy());
  await once(session, "remoteSettings");
  session.on("error", () => session.destroy());
}

/** Returns the socket of an MQTT 5 device, and "accepted" or the reason why it was not. */
async function connectDevice(node: NodeProcess, clientId: string): Promise<{ socket: Socket; outcome: string }> {
  const socket = await openSocket(node.mqtt);
  const parser = mqtt.parser({ protocolVersion: 5 });
  socket.on("data", (bytes: Buffer) => parser.parse(bytes));
  socket.write(mqtt.generate({ cmd: "connect", clientId, keepalive: 0, protocolVersion: 5 }));
  const outcome = await new Promise<string>((resolve) => {
    socket.on("close", () => resolve("closed"));
    parser.on("packet", (packet) => {
      if (packet.cmd === "connack")
        resolve(packet.reasonCode === 0 ? "accepted" : `${packet.properties?.reasonString}`);
    });
  });
  return { socket, outcome };
}

it.runIf(process.platform === "linux")(
  "1,100 MQTT devices and full client ports leave room for storage, peers, probes and the operator",
  async () => {
    const {
      nodes: [node, peer],
    } = await nodesOn([HOST, HOST]);
    const { mqtt: mqttPort, iotdb, sync } = node.spec.ports;
    const ports = {
      mqtt_port: `${mqttPort}`,
      rpc_port: `${iotdb}`,
      is_sync_enable: "true",
      sync_server_port: `${sync}`,
    };
    await Promise.all([start(node, 1024, ports), peer.startAs("today")]);
    const session = await sessionAt(node);
    await session.execute("INSERT INTO root.a.d(timestamp, s) VALUES (1, 1)");

    const devices = [];
    for (let i = 0; i < 1100; i++) devices.push(await connectDevice(node, `device-${i}`));
    await Promise.race([session.execute("FLUSH"), node.ended]);
    expect(node.output.match(/.*EMFILE.*/)?.[0]).toBeUndefined();
    const refused = devices.filter(({ outcome }) => outcome !== "accepted");
    expect(devices.length - refused.length).toBeGreaterThan(300);
    expect(refused.filter(({ outcome }) => !REFUSAL.test(outcome))).toEqual([]);
    expect(await node.page("/metrics")).toContain(`ringtide_net_refused_total{port="${mqttPort}"} ${refused.length}\n`);

    // The client port still admits a few sessions. With `NO_TIMEOUTS`, a refused one would retry.
    const openSessions = async (): Promise<void> => {
      for (let i = 0; i < 20; i++) {
        const another = await connect({ addresses: [node.rpc] });
        onTestFinished(() => another.close());
      }
    };
    await (await sessionAt(node)).execute("SHOW VERSION");
    await expect(openSessions()).rejects.toThrow(REFUSAL);

    for (const address of [node.rpc, node.http, node.iotdb, node.sync])
      for (let i = 0; i < 300; i++) await openSocket(address);
    expect(readdirSync(`/proc/${node.pid}/fd`).length).toBeLessThan(900);
    expect(await node.page("/health")).toBe("200 the process works");
    expect((await fetch(`http://${node.http}/write?db=a`, { method: "POST", body: "m v=1" })).status).toBe(204);
    expect(await doctor(node)).toMatch(new RegExp(`open-file-limit: node 1 has refused .*${REFUSAL.source}`));

    // A write needs both nodes.
    await peer.kill();
    await peer.startAs("today");
    await session.execute("INSERT INTO root.a.d(timestamp, s) VALUES (2, 2)");
    await session.execute("FLUSH");
    expect(node.output).not.toContain("EMFILE");

    for (const { socket } of devices) socket.destroy();
    await expect.poll(async () => (await connectDevice(node, "late")).outcome).toBe("accepted");
  },
);

it.runIf(process.platform === "linux")(
  "idle connections to the internal ports leave room for storage, clients and members",
  async () => {
    const {
      nodes: [node, peer],
    } = await nodesOn([HOST, HOST]);
    await Promise.all([start(node, 1024, {}), peer.startAs("today")]);
    const session = await sessionAt(node);
    await session.execute("INSERT INTO root.a.d(timestamp, s) VALUES (1, 1)");
    const { meta, data } = node.spec.ports;
    const expectFlush = async (): Promise<void> => {
      expect(readdirSync(`/proc/${node.pid}/fd`).length).toBeLessThan(900);
      await Promise.race([session.execute("FLUSH"), node.ended]);
      expect(node.output.match(/.*EMFILE.*/)?.[0]).toBeUndefined();
    };

    for (let i = 0; i < 1100; i++) await openSocket(`${HOST}:${meta}`);
    await expectFlush();
    // These complete the HTTP/2 handshake and answer pings, so no timeout closes them.
    for (const port of [meta, meta + 1, data, data + 1]) for (let i = 0; i < 300; i++) await openHttp2(port);
    await expectFlush();
    await (await sessionAt(node)).execute("SHOW VERSION");
    expect(await node.page("/metrics")).toMatch(/^ringtide_client_connections 1?\d$/m);

    // A write needs both nodes.
    await peer.kill();
    await peer.startAs("today");
    await session.execute("INSERT INTO root.a.d(timestamp, s) VALUES (2, 2)");
    await expectFlush();
  },
);

it.runIf(process.platform === "linux")(
  "a node with more data files than its open file limit flushes, restarts, reads and compacts",
  async () => {
    const files = 140;
    // The first device is read alone, and the other three need eight tasks to be read on threads.
    const rows = 90_000;
    const {
      nodes: [node],
    } = await nodesOn([HOST]);
    const settings = { compaction_files: "1000", query_threads: "2", write_threads: "-1", compaction_threads: "1" };
    const links = (): number => readdirSync(`${node.dataDirectory}/backup-links/open-files`).length;
    await start(node, 128, settings);
    const session = await sessionAt(node);
    const expectAllRows = async (): Promise<void> => {
      const result = await session.execute("SELECT count(s) FROM root.a.* WHERE s > 0 ALIGN BY DEVICE");
      expect((await result.toArray()).map((row) => Number(row.values.at(-1)))).toEqual(
        Array(4).fill((files * rows) / 8),
      );
    };
    for (let file = 0; file < files; file++) {
      const times = Array.from({ length: rows }, (_, row) => file * rows + row);
      const columns = [{ name: "s", type: "DOUBLE" as const, values: times.map((time) => time % 2) }];
      await session.insert(tabletFromArrays({ device: `root.a.d${file % 4}`, times, columns }));
      await Promise.race([session.execute("FLUSH"), node.ended]);
      expect(node.output.match(/.*EMFILE.*/)?.[0]).toBeUndefined();
    }
    await node.kill();
    await start(node, 128, settings);
    await expectAllRows();
    expect(await node.page("/metrics")).toMatch(/^ringtide_scan_tasks_total\S* [1-9]/m);
    expect(links()).toBeGreaterThan(100);
    expect(await runScript("nodetool.sh", ["-p", `${node.spec.ports.rpc}`, "verify"])).toMatchObject({ code: 0 });
    expect(await doctor(node)).toMatch(
      /node 1 reopens \d+ data files for each read because of its open file limit of 128/,
    );

    await node.stop();
    expect(links()).toBe(0);
    await start(node, 128, settings);
    await session.execute("FULL MERGE");
    await expect.poll(links).toBeLessThan(16);
    await expectAllRows();
    expect(node.log).not.toMatch(/EMFILE|failed to link/);
  },
);

/** Starts a node on which most data files keep no descriptor. Each file has one row. */
async function nodeWithLinks(files: number): Promise<{ node: NodeProcess; session: Session; folder: string }> {
  const {
    nodes: [node],
  } = await nodesOn([HOST]);
  await start(node, 128, {
    compaction_files: "1000",
    query_threads: "2",
    write_threads: "-1",
    compaction_threads: "1",
  });
  const session = await sessionAt(node);
  for (let time = 0; time < files; time++) {
    await session.execute(`INSERT INTO root.a.d(time, s) VALUES (${time}, 1)`);
    await session.execute("FLUSH");
  }
  return { node, session, folder: `${node.dataDirectory}/backup-links/open-files` };
}

it.runIf(process.platform === "linux")("a purge waits until no link to an old data file is left", async () => {
  const { session, folder } = await nodeWithLinks(80);
  const oldLinks = readdirSync(folder);
  await session.execute("DELETE FROM root.a.d.s");
  // The inputs of a compaction are closed one at a time, which takes longer than the purge's other steps.
  await session.execute("FULL MERGE");
  await session.execute("PURGE DELETIONS");
  expect(readdirSync(folder).filter((name) => oldLinks.includes(name))).toEqual([]);
});

it.runIf(process.platform === "linux")("a data file that cannot be reopened does not count as damaged", async () => {
  const { node, session, folder } = await nodeWithLinks(20);
  const select = async (): Promise<unknown[]> => (await session.execute("SELECT s FROM root.a.d")).toArray();
  renameSync(folder, `${folder}.away`);
  await expect(select()).rejects.toThrow("was removed while the node was using it");
  renameSync(`${folder}.away`, folder);
  expect(await select()).toHaveLength(20);
  expect(node.output).not.toContain("damaged");
});
