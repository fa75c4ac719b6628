import { type Connection, hasCode, type MessageStream, type NodeId, RingtideError } from "@ringtide/common";

type Call = Parameters<Connection["unary"]>;

/**
 * The response to a call that was meant for another node. The call had no effect, so callers of every release should
 * handle it like a refused connection.
 */
export function wrongNodeError(reason: string): RingtideError {
  return new RingtideError("NET_UNREACHABLE", `the wrong node answers at this address: ${reason}`, {
    details: { isWrongNode: true },
  });
}

/**
 * A connection to one member. If another node answers, the member counts as unreachable, and the next call connects
 * again. An open connection would stay with the wrong node after the member's host name has been corrected.
 */
export class PeerConnection implements Connection {
  readonly #peer: NodeId;
  readonly #connect: () => Connection;
  #current: Connection;
  #isClosed = false;

  constructor(peer: NodeId, connect: () => Connection) {
    this.#peer = peer;
    this.#connect = connect;
    this.#current = connect();
  }

  async unary(...call: Call): Promise<Uint8Array> {
    const connection = this.#current;
    try {
      return await connection.unary(...call);
    } catch (error) {
      throw this.#failed(connection, error);
    }
  }

  async *serverStream(...call: Call): AsyncIterable<Uint8Array> {
    const connection = this.#current;
    try {
      yield* connection.serverStream(...call);
    } catch (error) {
      throw this.#failed(connection, error);
    }
  }

  duplex(method: string): MessageStream {
    const connection = this.#current;
    const stream = connection.duplex(method);
    return {
      write: (message) => stream.write(message),
      drained: () => stream.drained(),
      get queuedBytes() {
        return stream.queuedBytes;
      },
      onMessage: (handler) => stream.onMessage(handler),
      onClose: (handler) => stream.onClose((error) => handler(this.#failed(connection, error))),
      close: (error) => stream.close(error),
      pause: (paused) => stream.pause(paused),
    };
  }

  /** Returns the error for the caller. */
  #failed<E>(connection: Connection, error: E): E | RingtideError {
    if (!(error instanceof RingtideError)) return error;
    const { message, details } = error;
    const isForeign = hasCode(error, "CLUSTER_MISMATCH", "UNAUTHENTICATED");
    if ((isForeign || details["isWrongNode"] === true) && connection === this.#current && !this.#isClosed) {
      this.#current = this.#connect();
      connection.close();
    }
    if (!isForeign) return error;
    const text = `the node at the address of node ${this.#peer} refuses this node: ${message}`;
    return new RingtideError("NET_UNREACHABLE", text, { cause: error });
  }

  close(): void {
    this.#isClosed = true;
    this.#current.close();
  }
}
