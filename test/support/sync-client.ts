import {
  type Address,
  type Connection,
  crc32c,
  type Deferred,
  deferred,
  type MessageStream,
  nullLogger,
} from "@ringtide/common";
import { createMetrics, systemClock, zstdCompression } from "@ringtide/common/node";
import { encodeItems, type ImportItem, type RangePlace } from "@ringtide/engine";
import {
  decodeMessage,
  encodeMessage,
  type Init,
  SYNC_SERVICE,
  SyncAnswer,
  type SyncChunk,
  SyncGreeting,
  SyncPart,
  type SyncRange,
  SyncSums,
  SyncSumsRequest,
  SyncWelcome,
} from "@ringtide/proto";
import { createNet } from "@ringtide/rpc";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { type Column, columnFromValues, DataType, encodeBlock, timesFromBigints, type Value } from "@ringtide/tsfile";

const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });

/** The greeting of a made-up source cluster with one change feed. */
export const SOURCE = {
  protocolMin: 1,
  protocolMax: 4,
  version: "0.6.0",
  ...{ clusterUuid: "00000000-0000-4000-8000-000000000001", clusterName: "edge" },
  ...{ precision: "ms", feed: 1, targetPath: "root" },
} satisfies Init<SyncGreeting>;

/** Connects to the sync port as `user`. The caller must close the connection. */
export function syncConnection(address: Address, user = "root", password = "root", service = SYNC_SERVICE): Connection {
  return net.connect(address, {
    service,
    metadata: { "ringtide-user": encodeURIComponent(user), "ringtide-password": encodeURIComponent(password) },
    maxMessageBytes: 32 * 1024 * 1024,
    connectTimeoutMs: HANG_LIMIT_MS,
  });
}

export async function greet(connection: Connection, greeting: Init<SyncGreeting> = {}): Promise<SyncWelcome> {
  const request = encodeMessage(SyncGreeting, { ...SOURCE, ...greeting });
  return decodeMessage(SyncWelcome, await connection.unary("Greet", request, { timeoutMs: HANG_LIMIT_MS }), "welcome");
}

export async function sumsOf(connection: Connection, request: Init<SyncSumsRequest>): Promise<readonly SyncSums[]> {
  const sums: SyncSums[] = [];
  const answers = connection.serverStream("Sums", encodeMessage(SyncSumsRequest, request), {
    timeoutMs: HANG_LIMIT_MS,
  });
  for await (const answer of answers) sums.push(decodeMessage(SyncSums, answer, "sums"));
  return sums;
}

/** One `Send` stream, which carries change ranges. */
export class Sender {
  readonly #stream: MessageStream;
  readonly #answers = new Map<number, Deferred<SyncAnswer>>();
  /** Resolves when the stream closes, with its error if it failed. */
  readonly closed: Promise<Error | undefined>;
  #sequence = 0;

  constructor(connection: Connection) {
    this.#stream = connection.duplex("Send");
    this.#stream.onMessage((message) => {
      const answer = decodeMessage(SyncAnswer, message, "answer");
      this.#answers.get(answer.sequence)?.resolve(answer);
    });
    this.closed = new Promise((resolve) => {
      this.#stream.onClose((error) => {
        for (const { reject } of this.#answers.values()) reject(error ?? new Error("the stream has ended"));
        resolve(error);
      });
    });
  }

  /** Starts a change range of a group. */
  range(range: Init<SyncRange>): Promise<SyncAnswer> {
    const usual = { group: 1, cut: 1, feed: SOURCE.feed, targetPath: SOURCE.targetPath, protocol: SOURCE.protocolMax };
    return this.part({ range: { ...usual, ...range } });
  }

  items(items: readonly ImportItem[]): Promise<SyncAnswer> {
    return this.part({ chunk: chunkOf(encodeItems(items)) });
  }

  part(part: Init<SyncPart>): Promise<SyncAnswer> {
    const sequence = ++this.#sequence;
    const answer = deferred<SyncAnswer>();
    answer.promise.catch(() => undefined); // not every test waits for all answers
    this.#answers.set(sequence, answer);
    this.#stream.write(encodeMessage(SyncPart, { sequence, ...part }));
    return answer.promise;
  }

  end(error?: Error): void {
    this.#stream.close(error);
  }
}

export function chunkOf(items: Uint8Array): Init<SyncChunk> {
  return { items, checksum: crc32c(items) };
}

export async function compressedChunk(items: readonly ImportItem[]): Promise<Init<SyncChunk>> {
  const bytes = encodeItems(items);
  return { ...chunkOf(await zstdCompression.compress(bytes)), decompressedBytes: bytes.length };
}

type Columns = Readonly<Record<string, readonly [keyof typeof DataType, readonly (Value | null)[]]>>;

/** Encodes rows of a device as an item of a change range. */
export function rowsOf(place: RangePlace, device: string, times: readonly bigint[], columns: Columns): ImportItem {
  const made = Object.values(columns).map(([type, values]): Column => columnFromValues(DataType[type], values));
  const block = encodeBlock({ rows: times.length, times: timesFromBigints(times), columns: made });
  return { kind: "rows", place, device, measurements: Object.keys(columns), block };
}
