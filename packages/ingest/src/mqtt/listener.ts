import {
  ByteCache,
  hasCode,
  hexText,
  isTransient,
  memoryShares,
  type RingtideError,
  type Timer,
  UserShares,
} from "@ringtide/common";
import type { Caller, EndpointHost } from "@ringtide/session";
import type { IConnectPacket } from "mqtt-packet";
import { nameCacheOf } from "../lines/name-cache.ts";
import { BatchWriter } from "../rows/batch-writer.ts";
import { BridgeDetector, type LastRetained } from "./bridge.ts";
import { Client } from "./client.ts";
import { ClientSessions } from "./client-sessions.ts";
import { type Admission, CHECK_MS, Connection, type ConnectionHost, type Link, stopping } from "./connection.ts";
import { Violation } from "./packets.ts";
import { Payloads } from "./payloads.ts";
import { SparkplugWriter } from "./sparkplug/writer.ts";
import { type QueueParts, queueKey, type Reports, WriteQueue } from "./write-queue.ts";

/** The limit on the bytes that all connections have received but not handled. */
const MAX_BUFFERED_BYTES = 128 * 1024 * 1024;
/** The memory for the latest retained message of each bridged topic. */
const MAX_RETAINED_BYTES = 32 * 1024 * 1024;
const MAX_CLIENT_ID_LENGTH = 1024;

const UTF8 = new TextDecoder("utf-8", { ignoreBOM: true });

/** The user and client identifier of a connection. One user cannot take over the connections of another. */
type ClientKey = string;

/** All MQTT connections of a node, without their sockets. */
export class MqttListener {
  readonly #host: EndpointHost;
  readonly #reports: Reports;
  readonly #connections = new Map<Connection, { readonly key: ClientKey; readonly client: Client } | undefined>();
  readonly #byKey = new Map<ClientKey, Connection>();
  readonly #sessions: ClientSessions;
  readonly #retained = new ByteCache<LastRetained>(MAX_RETAINED_BYTES);
  /** By user and credential, so that a connection with an old password cannot write along with a new one. */
  readonly #queues = new Map<string, WriteQueue>();
  readonly #stopping = new AbortController();
  #queueParts: QueueParts | undefined;
  readonly #bufferedBytes = new UserShares();
  #check: Timer | undefined;
  #onEmpty: (() => void) | undefined;

  constructor(host: EndpointHost, reports: Reports) {
    this.#host = host;
    this.#reports = reports;
    this.#sessions = new ClientSessions(host.clock);
  }

  /** With a `refusal`, the client gets that in response to its CONNECT packet. */
  accept(link: Link, refusal?: RingtideError): Connection {
    const host: ConnectionHost = {
      clock: this.#host.clock,
      logIn: (connection, packet) => (refusal ? Promise.reject(refusal) : this.#logIn(connection, packet)),
      hold: (user, moreBytes) => {
        this.#bufferedBytes.add(user, moreBytes);
        return !this.#bufferedBytes.exceeds(user, 0, MAX_BUFFERED_BYTES);
      },
      ended: (connection, error) => this.#ended(connection, error),
    };
    const connection = new Connection(link, host);
    this.#connections.set(connection, undefined);
    this.#check ??= this.#host.clock.setTimer(CHECK_MS, () => this.#checkAll());
    return connection;
  }

  #checkAll(): void {
    const { clock } = this.#host;
    const nowMs = clock.monotonicMs();
    for (const connection of this.#connections.keys()) connection.check(nowMs);
    for (const queue of this.#queues.values()) queue.checkLogIn();
    this.#check = this.#connections.size > 0 ? clock.setTimer(CHECK_MS, () => this.#checkAll()) : undefined;
  }

  async #logIn(connection: Connection, packet: IConnectPacket): Promise<() => Admission> {
    requireSupported(packet);
    const { from } = connection.link;
    const node = this.#host.serving();
    const password = UTF8.decode(packet.password);
    const principal = await node.sessions.logIn({ user: packet.username ?? "", password, from, endpoint: "mqtt" });
    node.sessions.noteLogIn(principal);
    return () => this.#admit(connection, packet, { node, principal });
  }

  #admit(connection: Connection, packet: IConnectPacket, caller: Caller): Admission {
    const assignedId = packet.clientId === "" ? `ringtide-${hexText(this.#host.random.bytes(12))}` : undefined;
    const key = `${caller.principal.name}\0${assignedId ?? packet.clientId}`;
    this.#byKey.get(key)?.fail(takenOver(assignedId ?? packet.clientId, connection.from));
    const { session, isPresent } = this.#sessions.open(key, packet.clean === true);
    const bridge = new BridgeDetector(packet, {
      user: caller.principal.name,
      retained: this.#retained,
      connectedMs: this.#host.clock.monotonicMs(),
    });
    const client = new Client(packet, { sender: connection, queue: this.#queueOf(caller), session, bridge });
    client.queue.join(connection);
    this.#byKey.set(key, connection);
    this.#connections.set(connection, { key, client });
    return { client, isSessionPresent: isPresent, assignedId };
  }

  #queueOf(caller: Caller): WriteQueue {
    this.#queueParts ??= this.#createQueueParts(caller);
    const queue = this.#queues.get(queueKey(caller)) ?? new WriteQueue(caller, this.#queueParts);
    this.#queues.set(queueKey(caller), queue);
    return queue;
  }

  #createQueueParts({ node }: Caller): QueueParts {
    const host = this.#host;
    const payloads = new Payloads(node, host.config, nameCacheOf(host));
    return {
      host,
      reports: this.#reports,
      payloads,
      sparkplug: new SparkplugWriter(host, payloads),
      writer: new BatchWriter(host, "mqtt"),
      total: { bytes: 0, maxBytes: memoryShares(host.config).mqttQueueBytes },
      stopping: this.#stopping.signal,
      unused: (queue) => {
        if (this.#queues.get(queueKey(queue.caller)) === queue) this.#queues.delete(queueKey(queue.caller));
        this.#noteIfEmpty();
      },
    };
  }

  #ended(connection: Connection, error: RingtideError | undefined): void {
    const admitted = this.#connections.get(connection);
    this.#connections.delete(connection);
    if (admitted !== undefined) {
      const { key, client } = admitted;
      this.#byKey.delete(key);
      if (client.mayResume) this.#sessions.keep(key, client.session, client.sessionMs);
      client.queue.leave(connection);
    }
    if (error !== undefined) this.#report(connection.from, error, admitted !== undefined);
    this.#noteIfEmpty();
  }

  #report(from: string, error: RingtideError, wasOpen: boolean): void {
    const { code, message: problem } = error;
    if (hasCode(error, "SHUTTING_DOWN", "TLS_FAILED")) return;
    if (code === "FRAME_MALFORMED") this.#reports.garbage(from, { code, problem });
    else this.#reports.log("warn", "closed an MQTT connection", from, { code, problem });
    // A silent or replaced client was refused nothing, and the queue has counted the messages that it could not write.
    const isCounted = wasOpen && isTransient(error) && code !== "OVERLOADED" && code !== "WRITE_TIMEOUT";
    if (isCounted || code === "NET_TIMEOUT") return;
    this.#host.calls.failed(error);
    this.#host.protocols.refused("mqtt", code, 1, problem);
  }

  #noteIfEmpty(): void {
    if (this.#connections.size === 0 && this.#queues.size === 0) this.#onEmpty?.();
  }

  /** Gives the messages that were read `graceMs` to be written and acknowledged. */
  async close(graceMs: number): Promise<void> {
    let timer: Timer | undefined;
    await new Promise<void>((resolve) => {
      this.#onEmpty = resolve;
      timer = this.#host.clock.setTimer(graceMs, resolve);
      this.#stopping.abort();
      for (const connection of this.#connections.keys()) connection.close(stopping());
      this.#noteIfEmpty();
    });
    timer?.cancel();
    this.#check?.cancel();
    for (const connection of this.#connections.keys()) connection.fail(stopping());
  }
}

function requireSupported({ protocolVersion, clientId, clean, properties }: IConnectPacket): void {
  if (properties?.authenticationMethod !== undefined)
    throw new Violation("badAuthenticationMethod", "log in with a user name and password", "UNSUPPORTED");
  if (clientId.length > MAX_CLIENT_ID_LENGTH)
    throw new Violation("clientIdInvalid", `the client id has over ${MAX_CLIENT_ID_LENGTH} characters`, "UNSUPPORTED");
  if (clientId === "" && protocolVersion !== 5 && clean !== true)
    throw new Violation("clientIdInvalid", "a client without an id must ask for a clean session", "UNSUPPORTED");
}

function takenOver(clientId: string, from: string): Violation {
  const message = `the client id ${clientId.slice(0, 100)} has connected again, from ${from}: each client needs its own`;
  return new Violation("takenOver", message, "NET_CLOSED");
}
