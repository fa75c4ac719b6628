import { setTimeout as sleep } from "node:timers/promises";
import { fetchRing, type OperatorCommand, operate } from "@ringtide/client";
import { type Address, hasCode, RingtideError } from "@ringtide/common";
import type { Call } from "./command.ts";

const AGAIN_MS = 500;
const SILENCE_MS = 60_000;

/** The node is down, starts or stops. */
export function isSilence(error: unknown): boolean {
  return hasCode(error, "NET_UNREACHABLE", "NET_TIMEOUT", "NET_CLOSED", "NOT_FORMED", "SHUTTING_DOWN");
}

/** Asks about work that goes on whichever node is down: first the node that the call names, then the others. */
export class AnyNode {
  readonly #access: Call["access"];
  #addresses: readonly Address[];

  private constructor(access: Call["access"], addresses: readonly Address[]) {
    this.#access = access;
    this.#addresses = addresses;
  }

  static async of({ address, access }: Call): Promise<AnyNode> {
    const { nodes } = await fetchRing(address, access);
    const members = nodes.map(({ host, clientPort }): Address => ({ host, port: clientPort }));
    return new AnyNode(access, [address, ...members]);
  }

  /** Fails with NET_UNREACHABLE when no node has answered for a minute. */
  async ask<T>(question: OperatorCommand): Promise<T> {
    for (const untilMs = performance.now() + SILENCE_MS; performance.now() < untilMs; await sleep(AGAIN_MS))
      for (const at of this.#addresses)
        try {
          const answer = await operate<T>(at, question, this.#access);
          // It is asked first from now on.
          this.#addresses = [at, ...this.#addresses.filter((one) => one !== at)];
          return answer;
        } catch (error) {
          if (!isSilence(error)) throw error;
        }
    throw new RingtideError("NET_UNREACHABLE", "no node answers any more");
  }
}
