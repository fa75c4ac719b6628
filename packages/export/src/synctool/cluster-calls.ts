import { type Address, addressText, type Connection, parseAddress, RingtideError } from "@ringtide/common";
import {
  CLIENT_SERVICE,
  callerMetadata,
  callJson,
  jsonRequest,
  type NamedCommand,
  type OperatorCommandName,
  type OperatorResponse,
  probeNodeRelease,
} from "@ringtide/proto";
import type { SyncToolPorts, SyncToolSettings } from "./ports.ts";

const TIMEOUT_MS = 5000;
const MAX_ANSWER_BYTES = 16 * 1024 * 1024;

/** Sends requests to one node of the cluster, and switches to another node after a failure. */
export class ClusterCalls {
  readonly #ports: SyncToolPorts;
  readonly #settings: SyncToolSettings;
  #nodes: readonly Address[];
  #failures = 0;
  #connection: Connection | undefined;
  /** Resolves once the release of the connected node is known to be supported. */
  #probe: Promise<void> | undefined;

  constructor(ports: SyncToolPorts, settings: SyncToolSettings) {
    this.#ports = ports;
    this.#settings = settings;
    this.#nodes = settings.nodes;
  }

  /** Adds the nodes that the cluster reports to the configured ones. */
  learn(nodes: readonly string[]): void {
    this.#nodes = Array.from(new Set([...this.#settings.nodes.map(addressText), ...nodes]), parseAddress);
  }

  async ask<Name extends OperatorCommandName>(command: NamedCommand<Name>): Promise<OperatorResponse<Name>> {
    const connection = this.#connection ?? this.#connect();
    this.#connection = connection;
    try {
      await this.#probe;
      return await callJson(connection, "Operate", jsonRequest(command), { timeoutMs: TIMEOUT_MS });
    } catch (error) {
      if (this.#connection === connection) {
        this.#failures++;
        this.close();
      }
      throw error;
    }
  }

  #connect(): Connection {
    const address = this.#nodes[this.#failures % this.#nodes.length];
    if (address === undefined) throw new RingtideError("INTERNAL", "no node address is configured");
    const { user, password } = this.#settings.credentials() ?? {};
    const connection = this.#ports.net.connect(address, {
      service: CLIENT_SERVICE,
      metadata: callerMetadata(user, password),
      maxMessageBytes: MAX_ANSWER_BYTES,
      connectTimeoutMs: TIMEOUT_MS,
    });
    this.#probe = probeNodeRelease(connection, addressText(address), { timeoutMs: TIMEOUT_MS });
    return connection;
  }

  close(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }
}
