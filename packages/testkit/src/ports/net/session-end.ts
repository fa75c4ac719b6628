import { RingtideError } from "@ringtide/common";
import type { Owner, SimEvent } from "../owner.ts";
import type { Medium } from "./medium.ts";
import type { Pipe } from "./pipe.ts";

/** As in the real transport, a peer that is silent for the sum of both times is considered dead. */
const KEEPALIVE_INTERVAL_MS = 5000;
const KEEPALIVE_TIMEOUT_MS = 5000;

/** A call or stream that is notified when its connection breaks. */
export interface Carried {
  broken(error: RingtideError): void;
}

/** One side's view of a connection. One side may already know that it is broken while the other does not. */
export class SessionEnd {
  readonly owner: Owner;
  /** The pipe to the other side. */
  readonly out: Pipe;
  /** The address of the other side as `host:port`. */
  readonly remote: string;
  /** The view of the other side. Undefined until the other side has accepted. */
  peer: SessionEnd | undefined;
  /** True once the other side has said that it takes no new calls on this connection. */
  isDismissed = false;
  readonly #network: Medium;
  readonly #carried = new Set<Carried>();
  #heardMs: number;
  #keepalive: SimEvent;
  #isBroken = false;
  #onIdle: (() => void) | undefined;
  #onBroken: (() => void)[] = [];

  constructor(network: Medium, owner: Owner, out: Pipe, remote: string) {
    this.#network = network;
    this.owner = owner;
    this.out = out;
    this.remote = remote;
    this.#heardMs = network.nowMs;
    this.#keepalive = owner.after(KEEPALIVE_INTERVAL_MS, "keepalive", () => this.#ping());
    out.onReset = () => this.breakSoon("the peer's process is gone");
    network.opened(this);
  }

  get isBroken(): boolean {
    return this.#isBroken;
  }

  /** Sends a message. `deliver` runs at the other side if that side still has the connection. */
  send(sizeBytes: number, label: string, deliver: (there: SessionEnd) => void): void {
    const there = this.peer;
    if (this.#isBroken || there === undefined) return;
    this.out.send(sizeBytes, there.owner, label, () => {
      if (there.#isBroken) return;
      there.#heardMs = this.#network.nowMs;
      deliver(there);
    });
  }

  /** Registers a callback for the moment when this side learns that the connection is over. */
  whenBroken(callback: () => void): void {
    this.#onBroken.push(callback);
  }

  carry(carried: Carried): void {
    this.#carried.add(carried);
  }

  done(carried: Carried): void {
    this.#carried.delete(carried);
    if (this.#carried.size === 0) this.#onIdle?.();
  }

  /** Ends the connection after its last running call. */
  retire(): void {
    // The call that has just ended may still have to send its last message.
    this.#onIdle = () => this.owner.after(0, "retired", () => this.break("it was replaced"));
    if (this.#carried.size === 0) this.#onIdle();
  }

  #ping(): void {
    const silentMs = this.#network.nowMs - this.#heardMs;
    if (silentMs < KEEPALIVE_INTERVAL_MS) {
      const againMs = Math.max(1, KEEPALIVE_INTERVAL_MS - silentMs);
      this.#keepalive = this.owner.after(againMs, "keepalive", () => this.#ping());
      return;
    }
    this.send(0, "ping", (there) => there.send(0, "pong", () => undefined));
    const askedMs = this.#network.nowMs;
    this.#keepalive = this.owner.after(KEEPALIVE_TIMEOUT_MS, "keepalive", () => {
      if (this.#heardMs < askedMs) this.break(`${this.remote} is silent: keepalive timeout`);
      else this.#ping();
    });
  }

  /** Ends the connection from this side. The other side learns of it after everything that was sent before. */
  break(reason: string): void {
    this.send(0, "fin", (there) => there.#over("the peer closed the connection"));
    this.#over(reason);
  }

  /** Breaks the connection like a reset from the network. This side notices a moment later. */
  breakSoon(reason: string): void {
    this.owner.after(this.#network.latencyMs(this.out.to, this.out.from), "reset", () => this.#over(reason));
  }

  /** Call when the process of this side has died. With `tellsPeer`, its kernel closes the connection. */
  die(tellsPeer: boolean): void {
    if (tellsPeer) this.send(0, "fin", (there) => there.#over("the peer closed the connection"));
    this.peer?.out.clear();
    this.#isBroken = true;
    this.#network.closed(this);
  }

  #over(reason: string): void {
    if (this.#isBroken) return;
    this.#isBroken = true;
    this.#keepalive.cancel();
    this.#network.closed(this);
    const carried = [...this.#carried];
    this.#carried.clear();
    for (const callback of this.#onBroken) callback();
    if (carried.length === 0) return;
    const error = new RingtideError("NET_CLOSED", `${this.remote}: ${reason}`);
    for (const each of carried) each.broken(error);
  }
}
