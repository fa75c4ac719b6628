import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { gaussian, seeded } from "../data-kinds.ts";
import { ACKNOWLEDGMENT_BYTES, connectPacketOf, packetOf } from "./publisher.ts";

const PERIOD_MS = 1000;
const FINISH_MS = 30_000;
const POLL_MS = 50;
/** Packet identifiers have 16 bits, and 0 is not allowed. */
const PACKET_IDS = 65_535;

/**
 * MQTT connections that each publish one value per second with QoS 1, evenly spread over the second. They do not wait
 * for acknowledgments, so a node that delays them gets the same load.
 */
export class Sensors {
  readonly #sockets: readonly Socket[];
  readonly #random = seeded(1);
  readonly #startMs = Date.now();
  #timer: NodeJS.Timeout | undefined;
  #sent = 0;
  #receivedBytes = 0;
  #error: Error | undefined;

  private constructor(sockets: readonly Socket[]) {
    this.#sockets = sockets;
    for (const socket of sockets) {
      socket.on("data", (bytes: Buffer) => {
        this.#receivedBytes += bytes.length;
      });
      socket.on("error", (error) => {
        this.#error ??= error;
      });
    }
    this.#publishDue();
  }

  static async start(port: number, connections: number): Promise<Sensors> {
    const sockets: Socket[] = [];
    for (let sensor = 0; sensor < connections; sensor++) {
      const socket = connect({ host: "127.0.0.1", port, noDelay: true });
      socket.write(connectPacketOf(`sensor_${sensor}`));
      const [response] = (await once(socket, "data", { signal: AbortSignal.timeout(FINISH_MS) })) as [Buffer];
      if (response[3] !== 0) throw new Error(`the node refused MQTT connection ${sensor + 1} with code ${response[3]}`);
      sockets.push(socket);
    }
    return new Sensors(sockets);
  }

  get acknowledged(): number {
    return Math.floor(this.#receivedBytes / ACKNOWLEDGMENT_BYTES);
  }

  #publishDue(): void {
    const sensors = this.#sockets.length;
    const dueMs = (): number => this.#startMs + Math.floor((this.#sent * PERIOD_MS) / sensors);
    for (; dueMs() <= Date.now(); this.#sent++) {
      const sensor = this.#sent % sensors;
      const payload = `{"time":${dueMs()},"value":${(20 + gaussian(this.#random)).toFixed(2)}}`;
      const index = Math.floor(this.#sent / sensors) % PACKET_IDS;
      this.#sockets[sensor]?.write(packetOf({ topic: `plant/sensor_${sensor}`, payload }, index), "latin1");
    }
    this.#timer = setTimeout(() => this.#publishDue(), dueMs() - Date.now());
  }

  /** Stops publishing, waits for all acknowledgments, and returns their number. */
  async finish(): Promise<number> {
    clearTimeout(this.#timer);
    for (const untilMs = performance.now() + FINISH_MS; this.acknowledged < this.#sent; await sleep(POLL_MS)) {
      if (this.#error !== undefined) throw this.#error;
      if (performance.now() > untilMs)
        throw new Error(`the node acknowledged only ${this.acknowledged} of ${this.#sent} MQTT messages`);
    }
    return this.#sent;
  }

  close(): void {
    clearTimeout(this.#timer);
    for (const socket of this.#sockets) socket.destroy();
  }
}
