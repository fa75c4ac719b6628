import { type Address, type Caller, nullLogger, RingtideError } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import {
  CLIENT_SERVICE,
  decodeMessage,
  ExecuteRequest,
  ExecuteResponse,
  encodeMessage,
  JsonResponse,
  OpenSessionRequest,
  OpenSessionResponse,
} from "@ringtide/proto";
import { createNet } from "@ringtide/rpc";

/** A mock of the client port that authenticates callers and records their statements. */
export interface GuardedNode {
  readonly address: Address;
  readonly statements: readonly string[];
  close(): Promise<void>;
}

/** Starts a mock that accepts only the users in `passwords`. */
export async function startGuardedNode(passwords: Readonly<Record<string, string>>): Promise<GuardedNode> {
  const statements: string[] = [];
  const check = (user: string, password: string) => {
    if (user === "" || passwords[user] !== password) throw new RingtideError("UNAUTHENTICATED", "who are you?");
  };
  const guarded =
    (json: string) =>
    async (_: Uint8Array, { metadata }: Caller) => {
      const [user = "", password = ""] = [metadata["ringtide-user"], metadata["ringtide-password"]];
      check(decodeURIComponent(user), decodeURIComponent(password));
      return encodeMessage(JsonResponse, { json });
    };
  const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });
  const listener = await net.listen(
    { host: "127.0.0.1", port: 0 },
    {
      service: CLIENT_SERVICE,
      maxConnections: 100,
      maxMessageBytes: 1e6,
      handlers: {
        unary: {
          Operate: guarded('{"problems":[]}'),
          Ring: guarded('{"nodes":[]}'),
          OpenSession: async (bytes) => {
            const { user, password } = decodeMessage(OpenSessionRequest, bytes, "request");
            check(user, password);
            return encodeMessage(OpenSessionResponse, {
              clusterName: "guarded",
              precision: "ms",
              protocol: 1,
              serverVersion: "0.6.0",
            });
          },
          CloseSession: async () => new Uint8Array(),
        },
        serverStream: {
          Execute: async function* (bytes) {
            statements.push(decodeMessage(ExecuteRequest, bytes, "request").sql);
            yield encodeMessage(ExecuteResponse, { header: { operation: "nothing" } });
            yield encodeMessage(ExecuteResponse, { done: {} });
          },
        },
      },
    },
  );
  return { address: listener.address, statements, close: () => listener.close(0) };
}
