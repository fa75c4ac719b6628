/** A simulated node with an MQTT listener, and clients that speak the protocol to it in virtual time. */
import { type EndpointHost, SessionService, type SessionServiceOptions } from "@ringtide/session";
import { SimCluster } from "@ringtide/testkit";
import mqtt, { type IConnectPacket, type IPublishPacket, type Packet } from "mqtt-packet";
import type { Connection } from "../../src/mqtt/connection.ts";
import { MqttListener } from "../../src/mqtt/listener.ts";

const LIMIT_MS = 120_000;

export class TestNode {
  readonly cluster: SimCluster;
  /** What the listener has counted, by error code or adjustment. `written` has the points, `writes` their batches. */
  readonly counts = new Map<string, number>();
  /** The latest example for each error code and adjustment. */
  readonly examples = new Map<string, string>();
  readonly logged: string[] = [];
  listener!: MqttListener;
  host!: EndpointHost;
  #client!: Awaited<ReturnType<SimCluster["connect"]>>;

  private constructor(nodes: number, flags: Readonly<Record<string, string>>) {
    this.cluster = new SimCluster({
      seed: 1,
      nodes,
      changes: {},
      flags: { default_replica_num: `${nodes}`, ...flags },
    });
  }

  static async start(nodes = 1, flags: Readonly<Record<string, string>> = {}): Promise<TestNode> {
    const node = new TestNode(nodes, flags);
    await node.cluster.form();
    node.host = node.#createHost();
    node.#client = await node.run(node.cluster.connect({ user: "root", password: "root" }));
    node.restartListener();
    return node;
  }

  restartListener(): void {
    const note = (message: string) => void this.logged.push(message);
    this.listener = new MqttListener(this.host, {
      log: (_, message) => note(message),
      garbage: () => note("garbage"),
    });
    this.counts.clear();
    this.logged.length = 0;
  }

  #createHost(): EndpointHost {
    const { node, machine, config } = this.cluster.node(0);
    // The node does not expose its own service.
    const sessions = new SessionService({
      ...config,
      ...machine.process,
      cluster: node?.cluster,
      precision: config.timestampPrecision,
      defaultZone: "UTC",
      allQueriesMemoryBytes: config.queryMemoryBytes,
      writesInFlightBytes: 2 ** 28,
      maxSessions: 1000,
      perUser: { sessions: 0, statements: 0, bytes: 0 },
      passwords: {
        credentialOf: async (password: string) => password,
        isOutdated: () => false,
        verify: async (password: string, credential: string) => password === credential,
        markOf: (...texts: string[]) => JSON.stringify(texts),
        hashOfToken: (token: string) => [...token].reverse().join(""),
      },
      needsPassword: config.needsPassword,
      isOwnMachine: (host: string) => host !== "192.0.2.2",
      audit: () => undefined,
    } as unknown as SessionServiceOptions);
    const add = (what: string, count: number, example = "") => {
      if (count > 0) this.examples.set(what, example);
      if (count > 0) this.counts.set(what, (this.counts.get(what) ?? 0) + count);
    };
    return {
      ...machine.process,
      config,
      calls: { nowMs: 0, inserted: () => add("writes", 1), failed: () => undefined },
      protocols: {
        written: (_, points) => add("written", points),
        refused: (_, code, count, example) => add(code, count, example),
        adjusted: (_, how, count, example) => add(how, count, example),
      } satisfies EndpointHost["protocols"],
      serving: () => ({ sessions, cluster: node?.cluster }),
    } as unknown as EndpointHost;
  }

  get nowMs(): number {
    return this.cluster.world.nowMs;
  }

  run<T>(work: Promise<T>): Promise<T> {
    return this.cluster.runFor(work, LIMIT_MS);
  }

  until(holds: () => boolean): Promise<void> {
    return this.cluster.runUntil(holds, LIMIT_MS, String(holds));
  }

  async sql(statement: string) {
    const result = await this.run(this.#client.session.execute(statement));
    return { columns: result.columns, rows: await this.run(result.toArray()) };
  }

  /** Returns the points of each series below a path, as pairs of time and value. Paths are relative to it. */
  async points(path: string): Promise<Record<string, [number, unknown][]>> {
    const { columns, rows } = await this.sql(`SELECT ** FROM ${path}`);
    const pointsOf = (i: number) =>
      rows.flatMap(({ time, values }): [number, unknown][] => (values[i] === null ? [] : [[Number(time), values[i]]]));
    return Object.fromEntries(columns.map(({ name }, i) => [name.slice(path.length + 1), pointsOf(i)]));
  }

  /** Like `points`, without the times. */
  async values(path: string): Promise<Record<string, unknown[]>> {
    const all = Object.entries(await this.points(path));
    return Object.fromEntries(all.map(([name, points]) => [name, points.map(([, value]) => value)]));
  }

  /** Sends CONNECT, and waits for the response. */
  async connect(options: Partial<IConnectPacket> = {}, isLocal = true): Promise<TestClient> {
    const client = new TestClient(this, options.protocolVersion ?? 4, isLocal);
    client.connack = await client.ask({ cmd: "connect", clientId: "", clean: true, ...options });
    return client;
  }
}

export function publish(topic: string, payload: string | Buffer, more: Partial<IPublishPacket> = {}): IPublishPacket {
  return { cmd: "publish", topic, payload, qos: 1, messageId: 1, dup: false, retain: false, ...more };
}

export class TestClient {
  readonly received: Packet[] = [];
  readonly connection: Connection;
  connack: Packet | undefined;
  isEnded = false;
  isPaused = false;
  /** If false, the socket's send buffer is full. */
  isReading = true;
  readonly #node: TestNode;
  readonly #options: { readonly protocolVersion: number };

  constructor(node: TestNode, protocolVersion = 4, isLocal = true) {
    this.#node = node;
    this.#options = { protocolVersion };
    const parser = mqtt.parser(this.#options).on("packet", (packet) => this.received.push(packet));
    // A mutated CONNECT packet may name another version, whose response this parser cannot read.
    parser.on("error", (error) => this.received.push({ cmd: "auth", reasonCode: -1, ...{ error } }));
    this.connection = node.listener.accept({
      from: isLocal ? "192.0.2.1:50000" : "192.0.2.2:50000",
      write: (bytes) => {
        parser.parse(Buffer.from(bytes));
        return this.isReading;
      },
      pause: () => Object.assign(this, { isPaused: true }),
      resume: () => Object.assign(this, { isPaused: false }),
      end: () => Object.assign(this, { isEnded: true }),
    });
  }

  /** Sends the packets in one piece. */
  send(...packets: readonly (Packet | Uint8Array)[]): void {
    const bytes = packets.map((packet) => ("cmd" in packet ? mqtt.generate(packet, this.#options) : packet));
    this.connection.receive(Buffer.concat(bytes));
  }

  /** Waits for `count` packets, or for the end of the connection. */
  async take(count: number): Promise<Packet[]> {
    await this.#node.until(() => this.received.length >= count || this.isEnded);
    return this.received.splice(0, count);
  }

  async ask(packet: Packet | Uint8Array): Promise<Packet | undefined> {
    this.send(packet);
    return (await this.take(1))[0];
  }
}
