/* A program that runs on one of the test's machines. It makes the calls that its parent sends, and returns the answers. */

import { readFileSync } from "node:fs";
import { request } from "node:http";
import { asRingtideError, type Connection, nullLogger, type PeerKeys } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import {
  CancelRequest,
  CLIENT_PROTOCOL,
  CLIENT_SERVICE,
  CloseSessionRequest,
  callerMetadata,
  decodeMessage,
  ExecuteRequest,
  encodeMessage,
  InsertRequests,
  InsertResponses,
  jsonRequest,
  OpenSessionRequest,
  SESSION_KEY,
} from "@ringtide/proto";
import { createNet } from "@ringtide/rpc";
import pg from "pg";
import { IotdbClient } from "../../../support/iotdb-client.ts";
import { Publisher } from "../../../support/mqtt-publisher.ts";
import { PROJECT } from "../../../support/scripts.ts";
import type { Answer, Attempt, HttpCall, IotdbCall, MqttCall, RpcCall } from "./calls.ts";

/** Only ends a hang. */
const LIMIT_MS = 60_000;
const CONCURRENT_CALLS = 8;
const SHOWN_CHARACTERS = 400;
const SERVED: Answer = { status: "OK", text: "" };

const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });

function keysOf({ peerKey }: Attempt): PeerKeys | undefined {
  if (peerKey === undefined) return undefined;
  const calling = { id: peerKey.id, bytes: Buffer.from(peerKey.hex, "hex"), isLocalOnly: false };
  return { calling, accepted: [], acceptsOldProtocol: false, onChange: () => () => undefined };
}

function connect(attempt: Attempt, { service }: RpcCall): Connection {
  const { host, port, credential, sessionKey } = attempt;
  const metadata = {
    ...callerMetadata(credential?.user, credential?.password),
    ...(sessionKey && { [SESSION_KEY]: sessionKey }),
  };
  const options = { service, metadata, keys: keysOf(attempt), maxMessageBytes: 1 << 24, connectTimeoutMs: LIMIT_MS };
  return net.connect({ host, port }, options);
}

/** Other methods get an empty message, which is valid for each type. */
function requestOf({ credential, session }: Attempt, { service, method, json }: RpcCall): Uint8Array {
  if (json !== undefined) return jsonRequest(json);
  switch (service === CLIENT_SERVICE && method) {
    case "OpenSession": {
      const protocols = { protocolMin: CLIENT_PROTOCOL.min, protocolMax: CLIENT_PROTOCOL.max };
      return encodeMessage(OpenSessionRequest, { ...credential, ...protocols, session });
    }
    case "Execute":
      return encodeMessage(ExecuteRequest, { session, statementId: 1, sql: "SHOW DATABASES" });
    case "Insert":
      return encodeMessage(InsertRequests, { requests: [{ session, sequence: 1 }] });
    case "Cancel":
      return encodeMessage(CancelRequest, { session, statementId: 1 });
    case "CloseSession":
      return encodeMessage(CloseSessionRequest, { session });
    default:
      return new Uint8Array();
  }
}

/** Each call has its own connection, because an internal port closes it after a refusal. */
function callRpc(attempt: Attempt, call: RpcCall): Promise<Answer> {
  const connection = connect(attempt, call);
  return send(connection, call, requestOf(attempt, call)).finally(() => connection.close());
}

async function send(connection: Connection, call: RpcCall, message: Uint8Array): Promise<Answer> {
  const options = { timeoutMs: LIMIT_MS };
  if (call.kind === "unary") {
    await connection.unary(call.method, message, options);
    return SERVED;
  }
  if (call.kind === "serverStream") {
    await Array.fromAsync(connection.serverStream(call.method, message, options));
    return SERVED;
  }
  const stream = connection.duplex(call.method);
  return new Promise((resolve, reject) => {
    stream.onClose((error) => (error === undefined ? resolve(SERVED) : reject(error)));
    stream.onMessage((response) => {
      const error = call.method === "Insert" ? decodeMessage(InsertResponses, response, "").responses[0]?.error : null;
      resolve(error ? { status: error.code, text: error.message } : SERVED);
      stream.close();
    });
    stream.write(message);
  });
}

function callHttp({ host, port, credential }: Attempt, { method, path, headers }: HttpCall): Promise<Answer> {
  const auth = credential && `${credential.user}:${credential.password}`;
  return new Promise((resolve, reject) => {
    const sent = request({ host, port, method, path, headers, auth, agent: false }, (response) => {
      let text = "";
      const finish = (): void => resolve({ status: `HTTP ${response.statusCode}`, text });
      response.setEncoding("utf8").on("end", finish);
      response.on("data", (piece: string) => {
        text += piece;
        if (response.headers["content-type"]?.startsWith("text/event-stream") !== true) return;
        finish();
        sent.destroy();
      });
    });
    // This is the body of the console's login. Other routes must refuse before they read it.
    sent
      .on("error", reject)
      .end(method === "POST" ? JSON.stringify({ user: "", password: "", ...credential }) : undefined);
  });
}

const THRIFT = readFileSync(`${PROJECT}/proto/iotdb.thrift`, "utf8");
const SCALARS: Readonly<Record<string, unknown>> = {
  bool: false,
  byte: 0,
  i32: 0,
  i64: 1n,
  string: "root.stranger",
  binary: new Uint8Array(),
};

/** Returns a value of a Thrift type, with the required fields of a struct. */
function sampleOf(type: string): unknown {
  if (type.startsWith("list<")) return [];
  if (type.startsWith("map<")) return new Map();
  const body = new RegExp(`^struct ${type} \\{(.*?)\\}`, "ms").exec(THRIFT)?.[1];
  return body === undefined ? SCALARS[type] : sampleFields(body, /\d+: required (.+) (\w+)/g);
}

function sampleFields(text: string, field: RegExp): object {
  return Object.fromEntries([...text.matchAll(field)].map(([, type = "", name]) => [name, sampleOf(type)]));
}

/** Tries to log in first, and makes the call whatever the result. */
async function callIotdb({ host, port, credential }: Attempt, { method }: IotdbCall): Promise<Answer> {
  const client = await IotdbClient.open(`${host}:${port}`);
  try {
    let result: unknown = await client.call("openSession", { request: { protocol: 2, zone: "UTC", ...credential } });
    if (method !== "openSession") {
      const parameters = new RegExp(` ${method}\\((.*)\\)`).exec(THRIFT)?.[1] ?? "";
      const args = sampleFields(parameters, /\d+: (.+?) (\w+)(?:,|$)/g);
      result = await client.call(method as "closeSession", args);
    }
    const { status = result } = Object(result) as { readonly status?: unknown };
    const { code = 200, message = "" } = Object(status) as { readonly code?: number; readonly message?: string };
    return { status: code === 200 ? "OK" : `IoTDB ${code}`, text: message };
  } finally {
    client.close();
  }
}

async function callMqtt({ host, port, credential }: Attempt, { version }: MqttCall): Promise<Answer> {
  const login = credential && { username: credential.user, password: Buffer.from(credential.password) };
  const options = { clientId: "stranger", protocolVersion: version, acknowledged: () => undefined };
  const publisher = new Publisher({ host, port }, { ...options, ...(login && { login }) });
  const isAccepted = await publisher.accepted;
  const { isClosed } = publisher;
  publisher.close();
  return isAccepted ? SERVED : { status: isClosed ? "MQTT closed" : "MQTT refused", text: "" };
}

async function callPostgresql({ host, port, credential }: Attempt): Promise<Answer> {
  const { user = "root", password = "" } = credential ?? {};
  const client = new pg.Client({ host, port, user, password: () => password, database: "ringtide" });
  try {
    await client.connect();
    return SERVED;
  } catch (error) {
    const { code, message } = error as pg.DatabaseError;
    return { status: `PostgreSQL ${code}`, text: message };
  } finally {
    await client.end();
  }
}

function make(attempt: Attempt): Promise<Answer> {
  const { call } = attempt;
  switch (call.protocol) {
    case "rpc":
      return callRpc(attempt, call);
    case "http":
      return callHttp(attempt, call);
    case "iotdb":
      return callIotdb(attempt, call);
    case "mqtt":
      return callMqtt(attempt, call);
    case "postgresql":
      return callPostgresql(attempt);
  }
}

async function answer(attempt: Attempt): Promise<Answer> {
  const { status, text } = await make(attempt).catch((error: unknown) => {
    const { code, message, details } = asRingtideError(error);
    return { status: details["keyProblem"] === "refused" ? "KEY refused" : code, text: message };
  });
  return { status, text: text.slice(0, SHOWN_CHARACTERS) };
}

async function answerAll(attempts: readonly Attempt[]): Promise<Answer[]> {
  const answers: Answer[] = [];
  const next = attempts.entries();
  const work = async (): Promise<void> => {
    for (const [i, attempt] of next) answers[i] = await answer(attempt);
  };
  await Promise.all(Array.from({ length: CONCURRENT_CALLS }, work));
  return answers;
}

process.on("message", (attempts: readonly Attempt[]) => {
  void answerAll(attempts).then((answers) => process.send?.(answers));
});
process.on("disconnect", () => process.exit(0));
