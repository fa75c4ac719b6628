import { peerKeyOf } from "@ringtide/cluster";
import { type Address, type Connection, nullLogger, type PeerKey, type PeerKeys } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import {
  CLIENT_SERVICE,
  type DeviceBlock,
  decodeMessage,
  ExecuteRequest,
  ExecuteResponse,
  encodeMessage,
  type Init,
  type InsertRequest,
  InsertRequests,
  InsertResponses,
  OpenSessionRequest,
} from "@ringtide/proto";
import { createNet } from "@ringtide/rpc";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { openBlock, type Value, valueAt } from "@ringtide/tsfile";

const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });

/** The key of a cluster on loopback that has no secret. */
export const LOCAL_KEY: PeerKey = peerKeyOf("");

/** Connects to any port of a node. An internal port needs a key. */
export function dial(
  address: Address,
  service: string,
  metadata: Readonly<Record<string, string>> = {},
  key?: PeerKey,
): Connection {
  const keys: PeerKeys | undefined = key && {
    calling: key,
    accepted: [],
    acceptsOldProtocol: false,
    onChange: () => () => undefined,
  };
  return net.connect(address, { service, metadata, maxMessageBytes: 16 << 20, connectTimeoutMs: HANG_LIMIT_MS, keys });
}

/** Runs `work` with a connection, and then closes the connection. */
export async function withConnection<T>(connection: Connection, work: (connection: Connection) => Promise<T>) {
  try {
    return await work(connection);
  } finally {
    connection.close();
  }
}

/** Sends one message on a new stream. Resolves with the first response. */
export function exchange(connection: Connection, method: string, message: Uint8Array): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const stream = connection.duplex(method);
    const timer = setTimeout(() => reject(new Error(`no answer to ${method}`)), HANG_LIMIT_MS);
    stream.onMessage((answer) => {
      clearTimeout(timer);
      resolve(answer);
      stream.close();
    });
    stream.onClose((error) => {
      clearTimeout(timer);
      reject(error ?? new Error(`${method} ended without an answer`));
    });
    stream.write(message);
  });
}

/** Reads all messages of a server stream. */
export async function collect(connection: Connection, method: string, request: Uint8Array): Promise<Uint8Array[]> {
  const messages: Uint8Array[] = [];
  for await (const message of connection.serverStream(method, request, { timeoutMs: HANG_LIMIT_MS }))
    messages.push(message);
  return messages;
}

export function call(connection: Connection, method: string, request: Uint8Array): Promise<Uint8Array> {
  return connection.unary(method, request, { timeoutMs: HANG_LIMIT_MS });
}

/** An error that a node returned inside a response message. */
export class Refused extends Error {
  readonly code: string;
  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

let lastSession = 0;

/** Tests must not share a session, because a node treats a known session and sequence number as a retry. */
export function newSessionId(): number {
  return ++lastSession;
}

/** The values of a row. The time comes first if there is one. */
type Row = (Value | null)[];

/** A client without the checks of the client library: it sends whatever a test gives it. */
export class RawClient {
  readonly session: number;
  readonly #connection: Connection;
  /** Size of the last block of a result. */
  lastBlockBytes = 0;
  #sequence = 0;
  #statements = 0;

  private constructor(address: Address, session: number) {
    this.session = session;
    this.#connection = dial(address, CLIENT_SERVICE);
  }

  static async open(address: Address, session = newSessionId()): Promise<RawClient> {
    const client = new RawClient(address, session);
    const request = encodeMessage(OpenSessionRequest, { session, protocolMin: 1, protocolMax: 1 });
    await call(client.#connection, "OpenSession", request);
    return client;
  }

  nextSequence(): number {
    return ++this.#sequence;
  }

  /** Runs a statement. Returns rows as arrays with the time first. */
  async execute(sql: string, changes: Init<ExecuteRequest> = {}): Promise<Row[]> {
    const request = encodeMessage(ExecuteRequest, {
      session: this.session,
      sequence: changes.sequence ?? this.nextSequence(),
      statementId: ++this.#statements,
      sql,
      ...changes,
    });
    const rows: Row[] = [];
    for (const message of await collect(this.#connection, "Execute", request)) {
      const { batch } = decodeMessage(ExecuteResponse, message, "answer");
      if (batch === null || batch.length === 0) continue;
      this.lastBlockBytes = batch.length;
      rows.push(...rowsOf(batch));
    }
    return rows;
  }

  /** Inserts blocks. Throws `Refused` if the response has an error. */
  async insert(blocks: readonly Init<DeviceBlock>[], changes: Init<InsertRequest> = {}): Promise<number> {
    const sequence = changes.sequence ?? this.nextSequence();
    const request = { session: this.session, ...changes, sequence, blocks: [...blocks] };
    const message = await exchange(this.#connection, "Insert", encodeMessage(InsertRequests, { requests: [request] }));
    const [answer] = decodeMessage(InsertResponses, message, "answer").responses;
    if (answer === undefined) throw new Error("no answer to an insert");
    if (answer.error !== null) throw new Refused(answer.error.code, answer.error.message);
    return answer.affected;
  }

  close(): void {
    this.#connection.close();
  }
}

function rowsOf(block: Uint8Array): Row[] {
  const { times, rows, columns } = openBlock(block).batch();
  return Array.from({ length: rows }, (_, row) => {
    const values = columns.map((column) => valueAt(column, row));
    return times === undefined ? values : [times.base + BigInt(times.offsets[row] as number), ...values];
  });
}
