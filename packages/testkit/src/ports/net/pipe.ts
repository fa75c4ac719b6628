import type { Owner, SimEvent } from "../owner.ts";
import type { Medium } from "./medium.ts";

interface Frame {
  readonly dueMs: number;
  readonly sizeBytes: number;
  readonly owner: Owner;
  readonly label: string;
  readonly deliver: () => void;
}

/** The longest time before TCP retransmits unacknowledged data after a partition has healed. */
const RETRANSMIT_MS = 300;

/** One direction of a connection. Messages arrive complete and in order, and wait during a partition. */
export class Pipe {
  readonly from: string;
  readonly to: string;
  readonly listener: string;
  /** Called when a message arrives at a machine that runs but whose process is gone. */
  onReset: (() => void) | undefined;
  readonly #network: Medium;
  #queue: Frame[] = [];
  #head = 0;
  #armed: SimEvent | undefined;
  #lastDueMs = 0;
  #freeMs = 0;

  constructor(network: Medium, from: string, to: string, listener: string) {
    this.#network = network;
    this.from = from;
    this.to = to;
    this.listener = listener;
  }

  /** Sends a message. `deliver` runs in the receiving process. */
  send(sizeBytes: number, owner: Owner, label: string, deliver: () => void): void {
    const network = this.#network;
    this.#freeMs = Math.max(this.#freeMs, network.nowMs) + sizeBytes / network.bytesPerMs;
    this.#lastDueMs = Math.max(this.#lastDueMs, this.#freeMs + network.latencyMs(this.from, this.to));
    this.#queue.push({ dueMs: this.#lastDueMs, sizeBytes, owner, label, deliver });
    if (this.#armed === undefined) this.#arm(this.#lastDueMs);
  }

  /** Only the first frame has an event. Its arrival arms the next frame. */
  #arm(atMs: number): void {
    const frame = this.#queue[this.#head];
    if (frame === undefined) return;
    const owner = frame.owner.isAlive ? frame.owner : this.#network.owner;
    this.#armed = owner.at(atMs, frame.label, () => this.#arrive(frame));
  }

  #arrive(frame: Frame): void {
    this.#armed = undefined;
    if (this.#network.isBlocked(this) || frame.sizeBytes > this.#network.mtuBytes(this.from, this.to)) {
      this.#network.blocked(this);
      return;
    }
    if (!frame.owner.isAlive) {
      this.clear();
      if (this.#network.isUp(this.to)) this.onReset?.();
      return;
    }
    this.#head++;
    if (this.#head * 2 > this.#queue.length) {
      this.#queue = this.#queue.slice(this.#head);
      this.#head = 0;
    }
    const next = this.#queue[this.#head];
    if (next !== undefined) this.#arm(next.dueMs);
    frame.deliver();
  }

  /** Call when the partition has healed. */
  retry(): void {
    if (this.#armed === undefined && this.#queue.length > 0)
      this.#arm(this.#network.nowMs + this.#network.random.unit() * RETRANSMIT_MS);
  }

  /** Drops everything in flight, because the receiver has died. */
  clear(): void {
    this.#armed?.cancel();
    this.#armed = undefined;
    this.#queue = [];
    this.#head = 0;
  }
}
