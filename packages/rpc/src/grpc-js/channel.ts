import type { IncomingHttpHeaders } from "node:http2";
import {
  Channel,
  type ChannelOptions,
  compressionAlgorithms,
  connectivityState,
  type experimental,
  type StatusObject,
  status,
} from "@grpc/grpc-js";
import { addressText, msText, RingtideError } from "@ringtide/common";
import { CLOSED_AFTER_HANDSHAKE, PatientTimer } from "../dial.ts";
import { GOODBYE_MS, MAX_TIMER_MS, WINDOW_BYTES } from "../settings.ts";
import { CODE_KEY, errorOf } from "../status.ts";
import { Connector, type Route } from "./connector.ts";
import { aboutProxy } from "./tunnel.ts";

export interface ChannelSettings extends Route {
  readonly maxMessageBytes: number;
  readonly compresses: boolean;
}

function optionsOf({ address, maxMessageBytes, keepAliveIntervalMs, compresses }: ChannelSettings): ChannelOptions {
  return {
    // With a proxy, the channel's target is the proxy, and the Connector opens the tunnel.
    "grpc.enable_http_proxy": 0,
    "grpc.default_authority": addressText(address),
    // In the global pool, a new channel could inherit the connection and the backoff of an earlier one.
    "grpc.use_local_subchannel_pool": 1,
    // Only the caller knows whether a retry is safe. Without a retry buffer, a write completes when it is sent.
    "grpc.enable_retries": 0,
    "grpc.retry_buffer_size": 0,
    // Otherwise a DNS TXT record could set timeouts and load balancing.
    "grpc.service_config_disable_resolution": 1,
    "grpc.enable_channelz": 0,
    "grpc.max_receive_message_length": maxMessageBytes,
    "grpc-node.flow_control_window": WINDOW_BYTES,
    // The Connector closes a silent connection. The pings make sure that a live peer is not silent.
    "grpc.keepalive_time_ms": keepAliveIntervalMs / 2,
    "grpc.keepalive_timeout_ms": MAX_TIMER_MS,
    ...(compresses && { "grpc.default_compression_algorithm": compressionAlgorithms.gzip }),
  };
}

/** How grpc-js words a stream that broke, in statuses that it makes up itself. */
const BROKEN_STREAM = /^(Received RST_STREAM|Write error|Failed to start HTTP\/2 stream|Bandwidth exhausted)/;

/** Node's error for a failed `connect`, as grpc-js quotes it. */
const CONNECT_ERROR = /connect (E[A-Z]+) \S+\d/;

/**
 * A grpc-js channel that lasts for one connection. After a failure, a channel would reject calls until its backoff of
 * up to two minutes has passed, and keep the addresses that it resolved. A new channel resolves and connects at once.
 */
export class SingleUseChannel {
  readonly #settings: ChannelSettings;
  readonly #connector: Connector;
  readonly #channel: Channel;
  readonly #timer: PatientTimer;
  #hasConnected = false;
  #isUsable = true;
  #isClosed = false;
  #destroyTimer: NodeJS.Timeout | undefined;
  /** The running calls, which are told when the peer has sent GOAWAY or the connection has ended. */
  readonly calls = new Set<{ drain(): void }>();
  /** Why the channel never connected. */
  #failure: RingtideError | undefined;
  /** True once a response has told grpc-js whether the peer accepts gzip. Before that, it assumes so. */
  knowsEncodings = false;

  constructor(settings: ChannelSettings) {
    const { address, proxy, peer, timeoutMs } = settings;
    this.#settings = settings;
    this.#connector = new Connector(settings, () => this.#peerEnded());
    this.#channel = new Channel(`dns:${addressText(proxy?.address ?? address)}`, this.#connector, optionsOf(settings));
    this.#timer = new PatientTimer(timeoutMs, () => {
      const text = `${peer} did not accept a connection within ${msText(timeoutMs)}`;
      this.#fail(this.#connector.failure ?? unreachable(text, { isSilent: true }));
    });
    this.#watch();
  }

  /** False once the connection has failed or ended, or the peer has sent GOAWAY. */
  get isUsable(): boolean {
    return this.#isUsable;
  }

  /** Creates a call without a deadline, because our callers cancel instead. The first call connects. */
  createCall(path: string): experimental.CallStream {
    return this.#channel.createCall(path, Number.POSITIVE_INFINITY, null, null, null);
  }

  #watch(): void {
    const state = this.#channel.getConnectivityState(false);
    if (state === connectivityState.READY) {
      this.#hasConnected = true;
      this.#timer.cancel();
      // A second connection might reach another release, for which `knowsEncodings` does not hold.
      this.#connector.seal();
    } else if (this.#hasConnected || state === connectivityState.SHUTDOWN) {
      this.#isUsable = false;
      if (!this.#isClosed) for (const call of this.calls) call.drain();
      return;
    }
    this.#channel.watchConnectivityState(state, Number.POSITIVE_INFINITY, () => this.#watch());
  }

  /** After GOAWAY, the peer has stopped in order, and the calls may still be reading its last responses. */
  #peerEnded(): void {
    if (this.#isUsable) this.#connector.destroy();
    else this.close();
  }

  /** Gives the calls of a closed channel more time, because one of them has made progress. */
  postponeDestroy(): void {
    this.#destroyTimer?.refresh();
  }

  /** Converts the final status of a call. Returns undefined if the call succeeded. */
  errorOf({ code, details, metadata }: StatusObject): RingtideError | undefined {
    if (code === status.OK) return undefined;
    if (!this.#hasConnected) return this.#fail(this.#connector.failure ?? this.#connectError(details));
    const { peer } = this.#settings;
    const trailers = metadata.getMap() as IncomingHttpHeaders;
    if (trailers[CODE_KEY] === undefined && BROKEN_STREAM.test(details))
      return new RingtideError("NET_CLOSED", `${peer} ended a call without a response: ${details}`);
    const text = encodeURIComponent(details.toWellFormed());
    return errorOf({ ...trailers, "grpc-status": String(code), "grpc-message": text }, peer);
  }

  /** grpc-js reports the failures of name resolution and TCP only as text. */
  #connectError(details: string): RingtideError {
    const { peer, proxy, tls } = this.#settings;
    if (this.#connector.hasPrepared)
      return tls === undefined
        ? unreachable(`${peer} closed the connection`, { closedByPeer: true })
        : unreachable(`${peer} ${CLOSED_AFTER_HANDSHAKE}`);
    const isUnresolved = details.startsWith("Name resolution failed");
    const [cause = isUnresolved ? "its name does not resolve" : details, errno] = CONNECT_ERROR.exec(details) ?? [];
    // Callers take `errno` for the answer of the peer itself.
    if (proxy !== undefined) return unreachable(aboutProxy(proxy, `cannot be reached: ${cause}`));
    return unreachable(`${peer} cannot be reached: ${cause}`, { errno });
  }

  /** Gives up connecting. All waiting calls fail with the first error, which is returned. */
  #fail(error: RingtideError): RingtideError {
    this.#failure ??= error;
    this.close();
    return this.#failure;
  }

  /** Closes the channel. Running calls have a moment to end. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#isUsable = false;
    this.#timer.cancel();
    this.#channel.close();
    if (this.#hasConnected) this.#destroyTimer = setTimeout(() => this.#connector.destroy(), GOODBYE_MS).unref();
    else {
      this.#failure ??= closedHere(this.#settings.peer);
      this.#connector.destroy();
    }
  }
}

function unreachable(text: string, details = {}): RingtideError {
  return new RingtideError("NET_UNREACHABLE", text, { details });
}

export function closedHere(peer: string): RingtideError {
  return new RingtideError("NET_CLOSED", `the connection to ${peer} was closed on this side`);
}
