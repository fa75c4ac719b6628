/** A simulated cluster with one publishing device and an operator. */
import { type MqttPreview, type OperatorCommand, operate } from "@ringtide/client";
import type { IPubackPacket, IPublishPacket } from "mqtt-packet";
import { publish, type TestClient, TestNode } from "./support.ts";

/** One minute before the simulated clock starts. */
export const T = Date.UTC(2025, 11, 31, 23, 59);

export class Plant {
  readonly node: TestNode;
  /** What was counted since the last `said`, by topic and reason. */
  readonly byTopic = new Map<string, Record<string, number>>();
  readonly #device: TestClient;
  readonly #operator: ReturnType<TestNode["cluster"]["addClientProcess"]>;

  private constructor(node: TestNode, device: TestClient) {
    this.node = node;
    this.#device = device;
    this.#operator = node.cluster.addClientProcess();
    const { protocols } = node.host;
    for (const kind of ["refused", "adjusted"] as const) {
      const countTotal = protocols[kind].bind(protocols);
      protocols[kind] = (...[protocol, reason, total, example, topics]: Parameters<typeof countTotal>) => {
        countTotal(protocol, reason as never, total, example);
        for (const { topic, count } of topics ?? []) {
          const known = this.byTopic.get(topic);
          this.byTopic.set(topic, { ...known, [reason]: (known?.[reason] ?? 0) + count });
        }
      };
    }
  }

  static async start(nodes = 1, flags: Readonly<Record<string, string>> = {}): Promise<Plant> {
    const node = await TestNode.start(nodes, flags);
    return new Plant(node, await node.connect({ protocolVersion: 5, keepalive: 0 }));
  }

  get wallMs(): number {
    return this.node.host.clock.wallMs();
  }

  /** Publishes a message, and returns the reason for which it was rejected. */
  async send(topic: string, payload: unknown, more: Partial<IPublishPacket> = {}): Promise<string | undefined> {
    const text = typeof payload === "string" ? payload : JSON.stringify(payload);
    const response = (await this.#device.ask(publish(topic, text, more))) as IPubackPacket;
    return response.properties?.reasonString;
  }

  /** Returns the counts of rejections and adjustments since the last call. */
  said(): Record<string, number> {
    const counts = Object.fromEntries([...this.node.counts].filter(([name]) => !name.startsWith("writ")));
    this.node.counts.clear();
    this.byTopic.clear();
    return counts;
  }

  operate<T>(command: OperatorCommand, position = 0): Promise<T> {
    const address = { host: this.node.cluster.node(position).name, port: 55560 };
    return this.node.run(operate<T>(address, command, { net: this.#operator.net }));
  }

  /** Takes a rule as on the command line, without quotes. */
  async addRule(rule: string): Promise<void> {
    const [topics = "", ...settings] = rule.split(" ");
    await this.operate({ do: "setMqttRule", topics, settings }, this.node.cluster.nodes.length - 1);
  }

  preview(topic: string, payload: unknown): Promise<MqttPreview> {
    return this.operate({
      do: "testMqtt",
      topic,
      payload: typeof payload === "string" ? payload : JSON.stringify(payload),
    });
  }

  points(path: string): Promise<Record<string, [number, unknown][]>> {
    return this.node.points(`root.mqtt.${path}`);
  }

  values(path: string): Promise<Record<string, unknown[]>> {
    return this.node.values(`root.mqtt.${path}`);
  }
}
