import { asClientError, type Consistency } from "@ringtide/cluster";
import {
  type BoundSql,
  type Caller,
  endpointSettings,
  hasCode,
  hostOfPeer,
  type Net,
  RingtideError,
  type ServiceHandlers,
  VERSION,
} from "@ringtide/common";
import { MAX_OUTCOMES } from "@ringtide/engine";
import {
  CancelRequest,
  CancelResponse,
  CLIENT_PROTOCOL,
  CLIENT_SERVICE,
  CloseSessionRequest,
  CloseSessionResponse,
  decodeMessage,
  ExecuteRequest,
  ExecuteResponse,
  encodeMessage,
  JsonResponse,
  NextChangesRequest,
  NodeStatusRequest,
  OpenSessionRequest,
  OpenSessionResponse,
  OperateRequest,
  RingRequest,
  SESSION_KEY,
} from "@ringtide/proto";
import { noteText } from "@ringtide/query";
import {
  type CallCounts,
  callerOf,
  type Endpoint,
  type Principal,
  type Session,
  type SessionService,
  type StatementResult,
  summaryOfStatement,
  withEarlierTypes,
} from "@ringtide/session";
import type { Statement } from "@ringtide/sql";
import { answerSums } from "@ringtide/sync-server";
import { answerBackup, readForBackup } from "../backups.ts";
import { answerCopy } from "../copies.ts";
import { operate } from "../operator/operate.ts";
import { ringReport, statusReport } from "../operator/reports.ts";
import type { Readiness, Serving } from "../readiness.ts";
import { boundSqlOf, readJson } from "../sql-route/params.ts";
import { clientAddressOf, InsertStream, redirectTo } from "./insert-stream.ts";
import { sendRows } from "./results.ts";

/** The allowance per message for framing around the blocks. */
const FRAMING_ROOM_BYTES = 1024 * 1024;
const MAX_KEY_LENGTH = 128;

/** The client port, for Ringtide's own protocol. It only translates between that protocol and the session service. */
export function clientEndpoint(net: Net, readiness: Readiness): Endpoint {
  return {
    isEarly: false,
    async open({ config, calls }) {
      const { address } = endpointSettings(config, "client");
      const listener = await net.listen(address, {
        service: CLIENT_SERVICE,
        handlers: handlers({ readiness, calls }),
        operatorMethods: ["NodeStatus", "Ring", "Operate"],
        maxConnections: config.maxConcurrentClientNum,
        maxMessageBytes: config.raftLogBufferSize + FRAMING_ROOM_BYTES,
      });
      return { port: address.port, close: (graceMs) => listener.close(graceMs) };
    },
  };
}

interface ClientEndpointParts {
  /** Supplies the error with which calls fail until the node serves clients. */
  readonly readiness: Readiness;
  readonly calls: CallCounts;
}

function handlers({ readiness, calls }: ClientEndpointParts): ServiceHandlers {
  return {
    unary: {
      OpenSession: (bytes, caller) =>
        openSession(readiness, bytes, caller).catch((error: unknown) => {
          if (hasCode(error, "UNAUTHENTICATED")) calls.failed(error);
          throw error;
        }),
      CloseSession: async (bytes, caller) => {
        const { session } = decodeMessage(CloseSessionRequest, bytes, "close session");
        readiness.require().sessions.close(session, holderOf(caller));
        return encodeMessage(CloseSessionResponse, {});
      },
      Cancel: async (bytes, caller) => {
        const request = decodeMessage(CancelRequest, bytes, "cancel");
        const serving = readiness.require();
        if (request.isPing) return encodeMessage(CancelResponse, { nodeState: nodeStateOf(serving) });
        serving.sessions.session(request.session, holderOf(caller)).cancel(request.statementId);
        return encodeMessage(CancelResponse, {});
      },
      NodeStatus: async (bytes, caller) => {
        decodeMessage(NodeStatusRequest, bytes, "node status");
        const serving = readiness.require();
        await requireMonitor(serving, caller, "status");
        return encodeMessage(JsonResponse, { json: JSON.stringify(await statusReport(serving)) });
      },
      Ring: async (bytes, caller) => {
        decodeMessage(RingRequest, bytes, "ring");
        const serving = readiness.require();
        await requireMonitor(serving, caller, "ring");
        return encodeMessage(JsonResponse, { json: JSON.stringify(await ringReport(serving.cluster)) });
      },
      Operate: ofUser(readiness, asJson("operate", operate)),
      Backup: ofUser(readiness, asJson("backup", answerBackup)),
      BackupRead: ofUser(readiness, readForBackup),
      Copy: async (bytes, caller) => {
        const { json } = decodeMessage(OperateRequest, bytes, "copy");
        const serving = readiness.require();
        // This is called for every group in every round, so only refusals are audited.
        serving.sessions.requireOwner(callerOf(caller, "client"));
        return encodeMessage(JsonResponse, { json: JSON.stringify(await answerCopy(serving, json)) });
      },
    },
    serverStream: {
      Execute: (bytes, caller, signal) => execute({ readiness, calls }, bytes, caller, signal),
      NextChanges: (bytes, caller, signal) => nextChanges({ readiness, calls }, bytes, caller, signal),
      Sums: async function* (bytes, caller, signal) {
        const node = readiness.require();
        const principal = await node.sessions.logIn(callerOf(caller, "client"));
        yield* answerSums(bytes, { ...node, node, principal, signal });
      },
    },
    duplex: {
      Insert: (stream, caller) => {
        new InsertStream(stream, { ...readiness.require(), calls, holder: holderOf(caller) });
      },
    },
  };
}

/** The node only reports its state and rejects nothing, because only the client knows whether it reaches a better one. */
function nodeStateOf({ cluster }: Serving): "ready" | "isolated" | "disk-hung" {
  if (cluster.isIsolated) return "isolated";
  return cluster.hasHungDisk ? "disk-hung" : "ready";
}

/**
 * Returns the holder of the caller's sessions: the secret key that it sends with every call, or else its host. A client
 * has several connections to a node, and replaces them at any time, so the connection cannot identify it.
 */
function holderOf({ metadata, remote }: Caller): string {
  const key = metadata[SESSION_KEY] ?? "";
  if (key.length > MAX_KEY_LENGTH)
    throw new RingtideError("REQUEST_INVALID", `${SESSION_KEY} may have at most ${MAX_KEY_LENGTH} characters`);
  if (key !== "") return `key ${key}`;
  const host = hostOfPeer(remote);
  // The name localhost may lead one connection to IPv4 and the next to IPv6.
  return `host ${host === "::1" ? "127.0.0.1" : host}`;
}

type UserCall<Request, Answer> = (serving: Serving, principal: Principal, request: Request) => Promise<Answer>;

/** Wraps a call that has no session and carries its own credentials. */
function ofUser(readiness: Readiness, answer: UserCall<Uint8Array, Uint8Array>) {
  return async (bytes: Uint8Array, caller: Caller) => {
    const serving = readiness.require();
    return answer(serving, await serving.sessions.logIn(callerOf(caller, "client")), bytes);
  };
}

function asJson(what: string, answer: UserCall<string, unknown>): UserCall<Uint8Array, Uint8Array> {
  return async (serving, principal, bytes) => {
    const { json } = decodeMessage(OperateRequest, bytes, what);
    return encodeMessage(JsonResponse, { json: JSON.stringify(await answer(serving, principal, json)) });
  };
}

async function requireMonitor({ sessions }: Serving, caller: Caller, what: string): Promise<void> {
  await sessions.require(
    await sessions.logIn(callerOf(caller, "client")),
    [{ privilege: "MONITOR" }],
    `nodetool ${what}`,
  );
}

async function openSession(readiness: Readiness, bytes: Uint8Array, caller: Caller): Promise<Uint8Array> {
  const request = decodeMessage(OpenSessionRequest, bytes, `open session from ${caller.remote}`);
  const protocol = Math.min(request.protocolMax, CLIENT_PROTOCOL.max);
  if (protocol < Math.max(request.protocolMin, CLIENT_PROTOCOL.min)) {
    throw new RingtideError(
      "UNSUPPORTED",
      `no common protocol version: the client supports ${request.protocolMin} to ${request.protocolMax}, this node ${CLIENT_PROTOCOL.min} to ${CLIENT_PROTOCOL.max}`,
    );
  }
  const { cluster, sessions, config } = readiness.requireForSession();
  const { record, self, members } = cluster;
  const { user, password } = request;
  const principal = await sessions.logIn({ ...callerOf(caller, "client"), user, password });
  sessions.open({ session: request.session, principal, holder: holderOf(caller), zone: request.zone });
  const others = members.filter(
    ({ id, isLost, addresses }) =>
      id !== self && isLost !== true && sessions.otherMachines.mayRedirect(principal, addresses.host),
  );
  return encodeMessage(OpenSessionResponse, {
    clusterUuid: record.clusterUuid,
    clusterName: record.clusterName,
    nodeId: self,
    slotStrategy: record.slotStrategy,
    precision: record.precision,
    maxWriteBytes: config.raftLogBufferSize,
    insertWindowRequests: config.insertWindowRequests,
    insertWindowBytes: config.insertWindowBytes,
    serverVersion: VERSION,
    protocol,
    // Accepted single rows overtake declined ones, which are resent on the slow path. A group rejects a request that
    // was overtaken by more requests than its request table holds.
    takesPlainRows: config.insertWindowRequests <= MAX_OUTCOMES,
    takesParams: true,
    nodes: others.map(clientAddressOf),
  });
}

async function* execute(
  { readiness, calls }: ClientEndpointParts,
  bytes: Uint8Array,
  caller: Caller,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const sinceMs = calls.nowMs;
  try {
    const request = decodeMessage(ExecuteRequest, bytes, "execute");
    const { sessions, cluster } = readiness.require();
    const session = sessions.session(request.session, holderOf(caller));
    session.noteStatement(request.statementId);
    const sender = { user: session.principal.name, protocol: "client", abandoned: () => signal } as const;
    const typed = boundSqlOf(request.sql, request.params === "" ? undefined : readJson(request.params, "params"));
    const { statement, result } = await sessions.writeGate.runSql(sender, [typed.sql], () =>
      parseAndPerform(sessions, session, request, typed, signal),
    );
    if (result.kind === "rows") {
      const rows = request.knowsLaterTypes ? result.rows : withEarlierTypes(result.rows);
      yield* sendRows({ ...result, rows }, request, () => calls.done("query", sinceMs));
      return;
    }
    calls.done("write", sinceMs, statement.kind === "insert" ? statement.rows.length : 0);
    const notes = (result.notes ?? []).map(noteText);
    yield encodeMessage(ExecuteResponse, {
      header: { columns: [], hasTime: false, descending: false, operation: "done", notes },
    });
    const redirect = redirectTo({ cluster, sessions }, session, result.redirect);
    const { affected, expired } = result;
    const summary = request.wantsSummary ? summaryOfStatement(statement, result) : undefined;
    yield encodeMessage(ExecuteResponse, {
      done: { rows: 0, affected, summary, expired: expired?.rows, served: "", redirect },
    });
  } catch (error) {
    calls.failed(error);
    throw asClientError(error);
  }
}

async function* nextChanges(
  { readiness, calls }: ClientEndpointParts,
  bytes: Uint8Array,
  caller: Caller,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  try {
    const {
      session,
      subscription: name,
      ack,
      consumer,
      waitMs,
      maxBytes,
    } = decodeMessage(NextChangesRequest, bytes, "next changes");
    const { sessions } = readiness.require();
    const { principal } = sessions.session(session, holderOf(caller));
    const request = {
      name,
      token: ack || undefined,
      consumer: consumer || undefined,
      waitMs,
      maxBytes: maxBytes || undefined,
      signal,
    };
    yield encodeMessage(JsonResponse, { json: await sessions.subscriptions.next(principal, request) });
  } catch (error) {
    if (!signal.aborted) calls.failed(error);
    throw asClientError(error);
  }
}

async function parseAndPerform(
  sessions: SessionService,
  session: Session,
  request: ExecuteRequest,
  typed: BoundSql,
  signal: AbortSignal,
): Promise<{ readonly statement: Statement; readonly result: StatementResult }> {
  const { statementId, timeoutMs } = request;
  const consistency = consistencyOf(request.consistency);
  const statement = await sessions.parse(session, typed, { statementId, consistency, timeoutMs, signal });
  const result = await sessions.perform(session, statement, {
    sql: typed.sql,
    statementId,
    numbering: { sequence: request.sequence, acknowledged: request.acknowledged, retry: request.retry },
    timeoutMs,
    consistency,
    takesPoints: request.takesLastPoints && request.knowsLaterTypes,
    mixesDevices: request.takesDeviceRuns,
    takesHints: request.takesHints,
    takesSummary: request.wantsSummary,
    namesOmittedPolicies: request.namesOmittedPolicies,
    signal,
  });
  return { statement, result };
}

function consistencyOf(text: string): Consistency | undefined {
  if (text === "") return undefined;
  if (text === "strong" || text === "mid" || text === "weak") return text;
  throw new RingtideError("CONSISTENCY_UNAVAILABLE", `'${text}' is not a consistency level: use strong, mid or weak`);
}
