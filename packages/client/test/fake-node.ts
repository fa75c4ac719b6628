import { type Listener, type MessageStream, type Net, nullLogger, type ServiceHandlers } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import {
  CancelRequest,
  CancelResponse,
  CLIENT_SERVICE,
  decodeMessage,
  ExecuteRequest,
  ExecuteResponse,
  encodeMessage,
  type Init,
  type InsertRequest,
  InsertRequests,
  type InsertResponse,
  InsertResponses,
  OpenSessionRequest,
  OpenSessionResponse,
} from "@ringtide/proto";
import { createNet } from "@ringtide/rpc";
import { freePort } from "@ringtide/testkit/testing";

/** Returns the response to an insert, or undefined to send none. */
export type OnInsert = (request: InsertRequest, stream: MessageStream) => Init<InsertResponse> | undefined;
export type OnExecute = (request: ExecuteRequest, signal: AbortSignal) => AsyncIterable<Init<ExecuteResponse>>;

/** A node that speaks the client protocol and responds as the test specifies. By default it uses real sockets. */
export class FakeNode {
  readonly net: Net;
  readonly inserts: InsertRequest[] = [];
  readonly statements: ExecuteRequest[] = [];
  readonly opened: OpenSessionRequest[] = [];
  readonly cancelled: number[] = [];
  pings = 0;
  /** The response to pings. */
  state = "ready";
  welcome: Init<OpenSessionResponse> = {};
  onOpen: (() => void) | undefined;
  onCancel: (() => void) | undefined;
  onInsert: OnInsert = (request) => ({ sequence: request.sequence, affected: 1 });
  onExecute: OnExecute = async function* () {
    yield { header: { operation: "nothing" } };
    yield { done: {} };
  };
  #listener: Listener | undefined;

  constructor(net: Net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock })) {
    this.net = net;
  }

  get address(): string {
    return `${this.#listener?.address.host}:${this.#listener?.address.port}`;
  }

  /** Encodes a response, for a test that sends it later. */
  answer(response: Init<InsertResponse>): Uint8Array {
    return encodeMessage(InsertResponses, { responses: [response] });
  }

  async start(port = 0, host = "127.0.0.1"): Promise<this> {
    const options = { service: CLIENT_SERVICE, handlers: this.#handlers(), maxConnections: 100, maxMessageBytes: 1e8 };
    this.#listener = await this.net.listen({ host, port }, options);
    return this;
  }

  async stop(): Promise<void> {
    await this.#listener?.close(0);
  }

  #handlers(): ServiceHandlers {
    return {
      unary: {
        OpenSession: async (bytes) => {
          this.opened.push(decodeMessage(OpenSessionRequest, bytes, "request"));
          this.onOpen?.();
          return encodeMessage(OpenSessionResponse, {
            clusterName: "test",
            precision: "ms",
            protocol: 1,
            serverVersion: "0.6.0",
            maxWriteBytes: 1_000_000,
            insertWindowRequests: 8,
            insertWindowBytes: 1_000_000,
            ...this.welcome,
          });
        },
        CloseSession: async () => new Uint8Array(),
        Cancel: async (bytes) => {
          const { isPing, statementId } = decodeMessage(CancelRequest, bytes, "request");
          if (isPing) this.pings++;
          else this.cancelled.push(statementId);
          if (!isPing) this.onCancel?.();
          return encodeMessage(CancelResponse, { nodeState: this.state });
        },
      },
      serverStream: { Execute: (bytes, _, signal) => this.#execute(bytes, signal) },
      duplex: {
        Insert: (stream) =>
          stream.onMessage((bytes) => {
            for (const request of decodeMessage(InsertRequests, bytes, "requests").requests) {
              this.inserts.push(request);
              const answer = this.onInsert(request, stream);
              if (answer !== undefined) stream.write(this.answer(answer));
            }
          }),
      },
    };
  }

  async *#execute(bytes: Uint8Array, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const request = decodeMessage(ExecuteRequest, bytes, "request");
    this.statements.push(request);
    for await (const part of this.onExecute(request, signal)) yield encodeMessage(ExecuteResponse, part);
  }
}

/** An address at which nothing listens. */
export async function deadAddress(): Promise<string> {
  return `127.0.0.1:${await freePort()}`;
}

/** An error response. */
export function refusal(sequence: number, code: string): Init<InsertResponse> {
  return { sequence, error: { code, message: `refused: ${code}` } };
}
