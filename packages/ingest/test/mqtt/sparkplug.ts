/** Edge nodes for a simulated cluster. Their payloads are encoded by field number, independently of the node's schema. */

import { type SentMetric, sparkplugPayload } from "@ringtide/testkit/testing";
import type { IPubackPacket, IPublishPacket } from "mqtt-packet";
import { publish, type TestClient, type TestNode } from "./support.ts";

export class Edge {
  client: TestClient;
  seq = 0;
  /** How far its clock is ahead. */
  skewMs = 0;
  readonly #node: TestNode;
  readonly #id: string;

  private constructor(node: TestNode, id: string, client: TestClient) {
    this.#node = node;
    this.#id = id;
    this.client = client;
  }

  static async connect(node: TestNode, id: string): Promise<Edge> {
    return new Edge(node, id, await node.connect({ protocolVersion: 5, keepalive: 0 }));
  }

  get path(): string {
    return `root.mqtt.Plant.edge_node:${this.#id}`;
  }

  get nowMs(): number {
    return Math.floor(this.#node.host.clock.wallMs()) + this.skewMs;
  }

  /** Continues on a node that has seen nothing of it. */
  async moveToNewNode(): Promise<void> {
    this.#node.restartListener();
    this.client = await this.#node.connect({ protocolVersion: 5, keepalive: 0 });
  }

  /** `kind` is a message type, and a device after a slash. */
  packet(kind: string, metrics: readonly SentMetric[] = [], timestamp = this.nowMs): IPublishPacket {
    const [type, ...device] = kind.split("/");
    if (type === "NBIRTH") this.seq = 0;
    const seq = type === "NDEATH" ? undefined : this.seq++ % 256;
    const payload = Buffer.from(sparkplugPayload({ timestamp, seq, metrics }));
    return publish(["spBv1.0/Plant", type, this.#id, ...device].join("/"), payload);
  }

  /** Returns the reason for which the message was rejected. The next message has a later time. */
  async deliver(packet: IPublishPacket, client = this.client): Promise<string | undefined> {
    const response = (await client.ask(packet)) as IPubackPacket;
    if (response?.cmd !== "puback") throw new Error(`no acknowledgement, but ${JSON.stringify(response)}`);
    await this.#node.cluster.run(10);
    return response.properties?.reasonString;
  }

  send(kind: string, metrics: readonly SentMetric[] = [], timestamp = this.nowMs): Promise<string | undefined> {
    return this.deliver(this.packet(kind, metrics, timestamp));
  }
}

export function bdSeq(long: number): SentMetric {
  return { name: "bdSeq", type: "Int64", long };
}
