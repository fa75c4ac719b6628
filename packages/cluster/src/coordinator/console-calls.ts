import { type NodeId, supports } from "@ringtide/common";
import type { MetaState } from "../meta/state.ts";
import { JsonCall } from "../transport/json-call.ts";
import type { Transport } from "../transport/transport.ts";
import type { Coordinator } from "./coordinator.ts";

interface ConsoleRequest {
  readonly name: string;
  readonly body: unknown;
}

/** `found` is absent if the node does not have what the request is about. */
interface ConsoleResponse {
  readonly found?: unknown;
}

/** Requires the feature `tokens`. */
export const CONSOLE_CALL = new JsonCall<ConsoleRequest, ConsoleResponse>("Console");

interface ConsoleCallsParts {
  readonly self: NodeId;
  readonly metaState: MetaState;
  readonly coordinator: Pick<Coordinator, "isAlive">;
  readonly transport: Transport;
}

/** Lets the web console reach what only one node holds, such as an uploaded file, from behind a load balancer. */
export class ConsoleCalls {
  readonly #parts: ConsoleCallsParts;
  readonly #handlers = new Map<string, (body: never) => Promise<unknown>>();

  constructor(parts: ConsoleCallsParts) {
    this.#parts = parts;
  }

  /** The other members that respond. Empty until all of them know this call. */
  get peers(): readonly NodeId[] {
    const { self, metaState, coordinator } = this.#parts;
    if (!supports(metaState, "tokens")) return [];
    return metaState.members.map(({ id }) => id).filter((id) => id !== self && coordinator.isAlive(id));
  }

  /** Sets the handler of a request. It returns undefined if this node does not have what the request is about. */
  handle(name: string, handler: (body: never) => Promise<unknown>): void {
    this.#handlers.set(name, handler);
  }

  async answer({ name, body }: ConsoleRequest): Promise<ConsoleResponse> {
    return { found: await this.#handlers.get(name)?.(body as never) };
  }

  /** Returns the result of the handler at one of the `peers`. */
  async ask<Found>(node: NodeId, name: string, body: unknown, timeoutMs: number): Promise<Found | undefined> {
    const { found } = await CONSOLE_CALL.send(this.#parts.transport.readConnection(node), { name, body }, timeoutMs);
    return found as Found | undefined;
  }
}
