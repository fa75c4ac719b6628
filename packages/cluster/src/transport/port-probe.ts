import { type Connection, hasCode } from "@ringtide/common";
import { encodeMessage, Nothing } from "@ringtide/proto";

/** Tracks whether the connection to a peer's meta or data port works: after a loss, it does once a ping is answered. */
export class PortProbe {
  readonly #connection: Pick<Connection, "unary">;
  readonly #onChange: (isConnected: boolean) => void;
  #state: "connected" | "lost" | "pinging" | "closed" = "connected";

  constructor(connection: Pick<Connection, "unary">, onChange: (isConnected: boolean) => void) {
    this.#connection = connection;
    this.#onChange = onChange;
  }

  /** Called when a stream on the connection has ended. */
  streamEnded(error: Error | undefined): void {
    if (this.#state !== "connected" || !isNetworkError(error)) return;
    this.#state = "lost";
    this.#onChange(false);
  }

  /**
   * Called for each heartbeat of the peer. A silent peer gets no pings, because the attempt to connect would still be
   * in its backoff when the peer returns.
   */
  pingIfLost(timeoutMs: number): void {
    if (this.#state !== "lost") return;
    this.#state = "pinging";
    this.#connection.unary("Ping", encodeMessage(Nothing, {}), { timeoutMs }).then(
      () => this.#pinged(true),
      // A refusal is an answer too. Nodes before cluster version 5 do not know the call.
      (error: unknown) => this.#pinged(!isNetworkError(error)),
    );
  }

  #pinged(isAnswered: boolean): void {
    if (this.#state === "closed") return;
    this.#state = isAnswered ? "connected" : "lost";
    this.#onChange(isAnswered);
  }

  /** The loss of this connection says nothing about one to the peer's next address. */
  close(): void {
    this.#state = "closed";
    this.#onChange(true);
  }
}

function isNetworkError(error: unknown): boolean {
  return hasCode(error, "NET_CLOSED", "NET_UNREACHABLE", "NET_TIMEOUT");
}
