import { setTimeout as sleep } from "node:timers/promises";
import {
  fetchRing,
  type NamedCommand,
  type OperatorCommandName,
  type OperatorResponse,
  operate,
} from "@ringtide/client";
import { type Address, isNodeAway, RingtideError } from "@ringtide/common";
import type { Call } from "./command.ts";

const AGAIN_MS = 500;
const SILENCE_MS = 60_000;

/** Polls work that survives the loss of any node. Tries the node named on the command line first, then the others. */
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

  /** Fails with NET_UNREACHABLE if no node responds for a minute. */
  async ask<Name extends OperatorCommandName>(question: NamedCommand<Name>): Promise<OperatorResponse<Name>> {
    for (const untilMs = performance.now() + SILENCE_MS; performance.now() < untilMs; await sleep(AGAIN_MS))
      for (const at of this.#addresses)
        try {
          const answer = await operate(at, question, this.#access);
          // Try this node first from now on.
          this.#addresses = [at, ...this.#addresses.filter((one) => one !== at)];
          return answer;
        } catch (error) {
          if (!isNodeAway(error)) throw error;
        }
    throw new RingtideError("NET_UNREACHABLE", "no node is responding");
  }
}
