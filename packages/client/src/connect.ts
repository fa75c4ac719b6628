import { type Address, addressText, type Clock, hexText, type Random, randomId } from "@ringtide/common";
import { holdingClock, systemRandom } from "@ringtide/common/node";
import { relayMetadata, SESSION_KEY } from "@ringtide/proto";
import { type NetworkOptions, netOf } from "./client-net.ts";
import { Session } from "./session.ts";

const KEY_BYTES = 16;

export interface ConnectOptions extends NetworkOptions {
  /** Nodes to contact first, as `host:port`. The session discovers the other nodes from them. */
  readonly addresses: readonly (string | Address)[];
  readonly clock?: Clock;
  readonly random?: Random;
  readonly user?: string;
  readonly password?: string;
  /** Time zone for SQL timestamps without an offset. Default: the node's zone. */
  readonly zone?: string;
  /** Name of this client in the node's lists and logs. */
  readonly clientName?: string;
  /** For gateways: the address of the client on another machine for which this session logs in. */
  readonly relaysFor?: string | undefined;
  /** How long `connect` retries if attempts time out. Refusals alone are not retried. Default: 5 s. */
  readonly openTimeoutMs?: number;
  /**
   * How long an attempt waits for an unresponsive node. A statement may take longer while its node answers pings. If
   * another node responds, the request is also sent there after 2 s of silence. Default: 10 s.
   */
  readonly requestTimeoutMs?: number;
  /** How long a request is retried before it fails. Default: 30 s. */
  readonly retryTimeoutMs?: number;
}

/** Opens a session with the cluster. Fails with NET_UNREACHABLE if none of the given nodes responds. */
export async function connect(options: ConnectOptions): Promise<Session> {
  const clock = options.clock ?? holdingClock;
  const random = options.random ?? systemRandom;
  // The key is a secret, so it never comes from a seeded source.
  const key = hexText(systemRandom.bytes(KEY_BYTES));
  const session = new Session({
    net: netOf(options, clock),
    clock,
    random,
    session: randomId(random),
    metadata: { [SESSION_KEY]: key, ...relayMetadata(options.relaysFor) },
    clientName: options.clientName ?? "ringtide-client",
    zone: options.zone ?? "",
    user: options.user ?? "",
    password: options.password ?? "",
    requestTimeoutMs: options.requestTimeoutMs ?? 10_000,
    retryTimeoutMs: options.retryTimeoutMs ?? 30_000,
  });
  try {
    await session.open(
      options.addresses.map((address) => (typeof address === "string" ? address : addressText(address))),
      options.openTimeoutMs ?? 5000,
    );
  } catch (error) {
    await session.close();
    throw error;
  }
  return session;
}
