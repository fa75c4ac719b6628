/** A real mosquitto whose bridge reaches the node through a relay, so that a test can delay and cut the connection. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { tmpdir, userInfo } from "node:os";
import { join } from "node:path";
import { eventually, freePort } from "@ringtide/testkit/testing";
import mqtt, { type IPublishPacket, type Packet } from "mqtt-packet";
import { expect, onTestFinished } from "vitest";

const HOST = "127.0.0.1";
const V5 = { protocolVersion: 5 } as const;

export type Sent = Pick<IPublishPacket, "topic" | "payload" | "qos"> & Partial<IPublishPacket>;

export class BridgedBroker {
  /** How often the bridge has connected. */
  connections = 0;
  /** If true, the bridge gets no responses from the node. */
  dropsResponses = false;
  log = "";
  #port = 0;
  #state: "delaying" | "open" | "refusing" = "delaying";
  #bridge: Socket | undefined;
  #connacks = 0;

  /** `conf` has the manual's address for the node. The bridge gets no CONNACK until `open` is called. */
  static async start(conf: string, nodePort: number): Promise<BridgedBroker> {
    const broker = new BridgedBroker();
    broker.#port = await freePort();
    const relayPort = await freePort();
    const relay = createServer({ noDelay: true }, (socket) => broker.#relay(socket, nodePort));
    await once(relay.listen(relayPort, HOST), "listening");
    const file = join(mkdtempSync(join(tmpdir(), "ringtide-mosquitto-")), "mosquitto.conf");
    const own = `user ${userInfo().username}\nlistener ${broker.#port} ${HOST}\nallow_anonymous true\nset_tcp_nodelay true\n`;
    writeFileSync(
      file,
      `${own}${conf.replace("10.0.0.1:1883", `${HOST}:${relayPort}`)}remote_clientid b${relayPort}\n`,
    );
    const child = spawn("mosquitto", ["-c", file], { stdio: ["ignore", "ignore", "pipe"] });
    const closed = once(child, "close");
    child.stderr.on("data", (piece: Buffer) => {
      broker.log += piece.toString();
    });
    onTestFinished(async () => {
      child.kill();
      await closed;
      broker.#bridge?.destroy();
      relay.close();
    });
    await eventually("mosquitto runs", () => {
      expect(child.exitCode, broker.log).toBeNull();
      return broker.log.includes(" running");
    });
    return broker;
  }

  #relay(bridge: Socket, nodePort: number): void {
    if (this.#state === "refusing") {
      bridge.destroy();
      return;
    }
    this.connections++;
    this.#bridge = bridge;
    let node: Socket | undefined;
    const connectToNode = (): Socket =>
      connect({ host: HOST, port: nodePort, noDelay: true })
        .once("data", () => this.#connacks++)
        .on("data", (piece: Buffer) => this.dropsResponses || bridge.write(piece))
        .on("error", () => bridge.destroy())
        .on("close", () => bridge.end());
    if (this.#state === "delaying") bridge.pause();
    bridge.on("data", (piece: Buffer) => {
      node ??= connectToNode();
      node.write(piece);
    });
    bridge.on("error", () => node?.destroy()).on("close", () => node?.destroy());
  }

  async open(): Promise<void> {
    const before = this.#connacks;
    this.#state = "open";
    this.dropsResponses = false;
    this.#bridge?.resume();
    await eventually("the bridge is connected", () => this.#connacks > before);
  }

  /** Returns when mosquitto has noticed. It cannot connect again until `open` is called. */
  async cut(): Promise<void> {
    this.#state = "refusing";
    this.dropsResponses = true;
    await new Promise((resolve) => this.#bridge?.end().once("close", resolve));
  }

  /** Publishes as a device would, and returns when the broker has queued all messages. */
  async publish(messages: readonly Sent[]): Promise<void> {
    const packets = messages.flatMap((message, i): Packet[] => [
      { cmd: "publish", dup: false, retain: false, messageId: i + 1, ...message },
      ...(message.qos === 2 ? [{ cmd: "pubrel", messageId: i + 1 } as const] : []),
    ]);
    const all: Packet[] = [{ cmd: "connect", clientId: "", ...V5 }, ...packets, { cmd: "pingreq" }];
    const socket = connect(this.#port, HOST);
    await new Promise<void>((resolve, reject) => {
      const parser = mqtt.parser(V5).on("packet", ({ cmd }) => cmd === "pingresp" && resolve());
      socket.on("data", (piece: Buffer) => parser.parse(piece));
      socket.on("error", reject).on("close", () => reject(new Error("mosquitto has disconnected the device")));
      socket.write(Buffer.concat(all.map((packet) => mqtt.generate(packet, V5))));
    });
    socket.destroy();
  }
}
