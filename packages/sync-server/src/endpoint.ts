import { asRingtideError, type Caller, type Compression, type Net, type ServiceHandlers } from "@ringtide/common";
import { decodeMessage, encodeMessage, SYNC_SERVICE, SyncGreeting, SyncWelcome } from "@ringtide/proto";
import { openOptional } from "@ringtide/rpc";
import { callerOf, type Endpoint, type EndpointHost, type Principal } from "@ringtide/session";
import { greet } from "./greet.ts";
import { limitsOf } from "./limits.ts";
import { SendStream } from "./send-stream.ts";
import { SharedMemory } from "./shared-memory.ts";
import { answerSums } from "./sums.ts";
import { Windows } from "./windows.ts";

/** Allowance for the message fields around a chunk. */
const FRAMING_BYTES = 1024 * 1024;

/** After this time, a client is told that its rows cannot be written now. */
const MAX_RETRY_TIMEOUT_MS = 10_000;

const IOTDB_SENDER =
  "the client speaks Thrift, like Apache IoTDB's sync client and pipes, but this port accepts only Ringtide clusters: have IoTDB clients write to rpc_port instead (docs/sync.md)";

/** The sync port, which receives rows from other clusters. */
export function syncEndpoint(net: Net, compression: Compression): Endpoint {
  return {
    isEarly: false,
    async open(host) {
      const { config, logger } = host;
      const { chunkBytes, sharedWindowBytes } = limitsOf(config);
      const listener = await openOptional(config, "sync", logger, (address) =>
        net.listen(address, {
          service: SYNC_SERVICE,
          handlers: handlers(host, compression),
          maxConnections: config.maxConcurrentClientNum,
          maxMessageBytes: chunkBytes + FRAMING_BYTES,
          sharedWindowBytes,
          thriftCallers: IOTDB_SENDER,
        }),
      );
      return { port: listener?.address.port, close: async (graceMs) => listener?.close(graceMs) };
    },
  };
}

function handlers(host: EndpointHost, compression: Compression): ServiceHandlers {
  const { chunkBytes, joinedBytes, sharedBytes, sharedWindowBytes } = limitsOf(host.config);
  const retryTimeoutMs = Math.min(MAX_RETRY_TIMEOUT_MS, host.config.writeOperationTimeoutMs);
  const memory = new SharedMemory(sharedBytes);
  const windows = new Windows(sharedWindowBytes);
  return {
    unary: {
      Greet: async (bytes, caller) => {
        const greeting = decodeMessage(SyncGreeting, bytes, `greeting from ${caller.remote}`);
        return encodeMessage(SyncWelcome, await greet(greeting, await logIn(host, caller), host, windows.bytes));
      },
    },
    serverStream: {
      Sums: async function* (bytes, caller, signal) {
        const principal = await logIn(host, caller);
        yield* answerSums(bytes, { node: host.serving(), principal, random: host.random, signal });
      },
    },
    duplex: {
      Send: (stream, caller) => {
        const { clock, calls, serving, logger } = host;
        const options = {
          clock,
          calls,
          serving,
          compression,
          memory,
          windows,
          chunkBytes,
          joinedBytes,
          retryTimeoutMs,
        };
        logIn(host, caller).then(
          (principal) => new SendStream(stream, { ...options, logger, principal }),
          (error: unknown) => stream.close(asRingtideError(error)),
        );
      },
    },
  };
}

async function logIn({ serving }: EndpointHost, caller: Caller): Promise<Principal> {
  return serving().sessions.logIn(callerOf(caller, "sync"));
}
