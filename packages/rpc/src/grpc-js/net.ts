import { Metadata } from "@grpc/grpc-js";
import {
  type Address,
  addressText,
  asRingtideError,
  type Connection,
  type ConnectOptions,
  type Net,
  RingtideError,
} from "@ringtide/common";
import { CallLimit, type CallOptions } from "../call-limit.ts";
import type { ClientTls } from "../call-tls.ts";
import { Inbox } from "../inbox.ts";
import { createNet, type NetOptions } from "../net.ts";
import { KEEPALIVE_INTERVAL_MS } from "../settings.ts";
import { GrpcJsCall } from "./call.ts";
import { closedHere, SingleUseChannel } from "./channel.ts";
import type { HttpProxy } from "./proxy-choice.ts";

export interface GrpcJsNetOptions extends NetOptions {
  readonly tls?: ClientTls;
  /** Returns the proxy for a peer. It is called for each new connection. Default: direct connections. */
  readonly proxyOf?: (address: Address) => HttpProxy | undefined;
}

/** A network whose outgoing connections use @grpc/grpc-js. Its listeners are those of our own transport. */
export function createGrpcJsNet(options: GrpcJsNetOptions): Net {
  return { ...createNet(options), connect: (address, how) => new GrpcJsConnection(address, how, options) };
}

/** Makes calls to one peer. On the wire, all kinds of calls are duplex streams, so one class serves them all. */
class GrpcJsConnection implements Connection {
  readonly #address: Address;
  readonly #how: ConnectOptions;
  readonly #options: GrpcJsNetOptions;
  #channel: SingleUseChannel | undefined;
  #isClosed = false;

  constructor(address: Address, how: ConnectOptions, options: GrpcJsNetOptions) {
    this.#address = address;
    this.#how = how;
    this.#options = options;
  }

  #usableChannel(): SingleUseChannel {
    const address = this.#address;
    if (this.#isClosed) throw closedHere(addressText(address));
    if (this.#channel?.isUsable) return this.#channel;
    this.#channel?.close();
    const { tls, proxyOf, compresses = false, keepAliveIntervalMs = KEEPALIVE_INTERVAL_MS } = this.#options;
    const { connectTimeoutMs: timeoutMs, maxMessageBytes } = this.#how;
    const proxy = proxyOf?.(address);
    const peer =
      addressText(address) + (proxy === undefined ? "" : ` (through the proxy ${addressText(proxy.address)})`);
    const route = { address, peer, proxy, tls, timeoutMs, keepAliveIntervalMs };
    this.#channel = new SingleUseChannel({ ...route, maxMessageBytes, compresses });
    return this.#channel;
  }

  duplex(method: string): GrpcJsCall {
    const call = new GrpcJsCall();
    try {
      const metadata = new Metadata();
      for (const [key, value] of Object.entries(this.#how.metadata)) metadata.set(key, value);
      call.begin(this.#usableChannel(), `/${this.#how.service}/${method}`, metadata);
    } catch (error) {
      call.close(asRingtideError(error));
    }
    return call;
  }

  async *serverStream(method: string, request: Uint8Array, options: CallOptions): AsyncIterable<Uint8Array> {
    const limit = new CallLimit(addressText(this.#address), options);
    const call = this.duplex(method);
    // Buffered messages may wait indefinitely, so the time limit ends when the call does.
    const inbox = new Inbox(
      (paused) => call.pause(paused),
      () => limit.end(),
    );
    limit.reached.catch((error: Error) => call.cancel(error));
    call.onMessage((message) => inbox.message(message));
    call.onClose((error) => inbox.ended(error));
    call.write(request);
    call.close();
    try {
      yield* inbox.messages();
    } finally {
      call.cancel();
    }
  }

  async unary(method: string, request: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    let answer: Uint8Array | undefined;
    for await (const message of this.serverStream(method, request, options)) answer = message;
    if (answer !== undefined) return answer;
    throw new RingtideError("INTERNAL", `${addressText(this.#address)} returned neither a response nor an error`);
  }

  close(): void {
    this.#isClosed = true;
    this.#channel?.close();
  }
}
