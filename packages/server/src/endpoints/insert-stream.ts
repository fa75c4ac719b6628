import { isUtf8 } from "node:buffer";
import { asClientError, type MemberRecord, type Written } from "@ringtide/cluster";
import {
  asRingtideError,
  type Clock,
  concatBytes,
  detailsJson,
  isNode,
  type NodeId,
  RingtideError,
  type ServedStream,
  splitPath,
  yieldTurn,
} from "@ringtide/common";
import type { DeviceBlock } from "@ringtide/engine";
import {
  decodeMessage,
  encodeMessage,
  type Init,
  type InsertRequest,
  InsertRequests,
  type InsertResponse,
  InsertResponses,
  type RawColumn,
  type RawTablet,
} from "@ringtide/proto";
import { asBatch, type CallCounts, type DeviceRows, type Session, type WriteSender } from "@ringtide/session";
import {
  type Column,
  DataType,
  decodePlainRows,
  type EncoderVersion,
  encodeBlock,
  isBytesType,
  isLogicalType,
  RowBuilder,
  tabletBatches,
  typeOf,
  valuesOver,
  widthOf,
} from "@ringtide/tsfile";
import type { Serving } from "../readiness.ts";

export interface InsertStreamOptions extends Serving {
  readonly calls: CallCounts;
  /** The stream may use only the sessions of this holder. */
  readonly holder: string;
}

/**
 * Serves one client's stream of inserts. Each response carries the sequence number of its insert, so responses may be
 * out of order. Responses from one event loop turn share a message. Reading pauses while too much is in flight.
 */
export class InsertStream {
  readonly #stream: ServedStream;
  readonly #options: InsertStreamOptions;
  #requests = 0;
  #bytes = 0;
  #paused = false;
  readonly #closed = new AbortController();
  #lastSender: WriteSender | undefined;
  #answers: Init<InsertResponse>[] = [];
  #whenAnswered: (() => void) | undefined;

  constructor(stream: ServedStream, options: InsertStreamOptions) {
    this.#stream = stream;
    this.#options = options;
    stream.onMessage((message) => this.#receive(message));
    stream.onClose(() => this.#closed.abort());
    stream.beforeEnd(() => this.#allAnswered());
  }

  /** Resolves when the responses to all received requests have been written. */
  #allAnswered(): Promise<void> {
    return new Promise((resolve) => {
      this.#whenAnswered = resolve;
      this.#noteAnswered();
    });
  }

  #noteAnswered(): void {
    if (this.#requests === 0 && this.#answers.length === 0) this.#whenAnswered?.();
  }

  #receive(message: Uint8Array): void {
    let requests: readonly InsertRequest[];
    try {
      ({ requests } = decodeMessage(InsertRequests, message, "inserts"));
      if (requests.length === 0)
        throw new RingtideError("FRAME_MALFORMED", "the message is malformed or contains no inserts");
      if (requests.some(({ sequence }) => sequence < 1))
        throw new RingtideError("SEQUENCE_INVALID", "an insert needs a sequence number of at least 1");
    } catch (error) {
      this.#stream.close(asRingtideError(error));
      return;
    }
    this.#requests += requests.length;
    for (const request of requests) this.#bytes += sizeOf(request);
    if (isOfOneSession(requests)) this.#admit(requests, message.length);
    else
      for (const part of Map.groupBy(requests, ({ session }) => session).values())
        this.#admit(
          part,
          part.reduce((bytes, request) => bytes + sizeOf(request), 0),
        );
    this.#flow();
  }

  /** Queues the inserts of one session as writes of its user. Without a session, they fail and take no place there. */
  #admit(requests: readonly InsertRequest[], bytes: number): void {
    const { sessions, calls } = this.#options;
    const sinceMs = calls.nowMs;
    const failAll = (error: unknown): void => {
      for (const request of requests) this.#fail(request, error);
    };
    const insertAll = (): Promise<unknown> => Promise.all(requests.map((request) => this.#begin(request, sinceMs)));
    try {
      sessions.writeGate.run(this.#senderOf(requests[0] as InsertRequest), bytes, insertAll).catch(failAll);
    } catch (error) {
      failAll(error);
    }
  }

  /** The gate tells senders apart by identity, so the result changes only with the user. */
  #senderOf(request: InsertRequest): WriteSender {
    const user = this.#sessionOf(request).principal.name;
    if (this.#lastSender?.user !== user)
      this.#lastSender = { user, protocol: "client", abandoned: () => this.#closed.signal };
    return this.#lastSender;
  }

  #sessionOf(request: InsertRequest): Session {
    return this.#options.sessions.session(request.session, this.#options.holder);
  }

  /** Resolves when the insert has a response. Never rejects. */
  async #begin(request: InsertRequest, sinceMs: number): Promise<void> {
    const { cluster, calls } = this.#options;
    const { sequence } = request;
    try {
      // The session may have ended while the insert waited for admission.
      const session = this.#sessionOf(request);
      const { affected, expired, redirect } = await this.#insert(session, request);
      calls.inserted(sinceMs, affected);
      const { widenings } = cluster.metaState;
      this.#answer(
        {
          sequence,
          affected,
          expired: expired?.rows,
          redirect: redirectTo(this.#options, session, redirect),
          widenings,
        },
        sizeOf(request),
      );
    } catch (error) {
      this.#fail(request, error);
    }
  }

  #fail(request: InsertRequest, error: unknown): void {
    this.#options.calls.failed(error);
    const known = asClientError(error);
    const { code, message } = known;
    this.#answer(
      { sequence: request.sequence, error: { code, message, detailsJson: detailsJson(known) } },
      sizeOf(request),
    );
  }

  /** Pauses a client that exceeds its insert window. A client within the window is never paused. */
  #flow(): void {
    const { insertWindowRequests, insertWindowBytes } = this.#options.config;
    const full = this.#requests > insertWindowRequests || this.#bytes > insertWindowBytes * 2;
    if (full === this.#paused) return;
    this.#paused = full;
    this.#stream.pause(full);
  }

  #insert(session: Session, request: InsertRequest): Promise<Written> {
    const { sessions, cluster, clock } = this.#options;
    const { raw, plainRows, aligned } = request;
    if (plainRows.length > 0) {
      if (raw.length + request.blocks.length > 0)
        throw new RingtideError("FRAME_MALFORMED", "an insert cannot contain both single rows and tablets");
      const batch = RowBuilder.batchOf(decodePlainRows(plainRows));
      return sessions.insert(session, request, { kind: "batch", batch }, aligned);
    }
    // A spread would lose the fields that were not sent, because a message inherits their defaults from its prototype.
    const given = request.blocks.map(({ device, measurements, block, meanings }) => {
      return { device, measurements, block, meanings: logicalTypesOf(device, meanings) };
    });
    const insert = (blocks: readonly DeviceBlock[]) =>
      sessions.insert(session, request, { kind: "blocks", blocks }, aligned);
    if (raw.length === 0) return insert(given);
    const single = given.length === 0 && raw.every(isSingleRow) ? asBatch(raw.map(rowsOf)) : undefined;
    if (single !== undefined) return sessions.insert(session, request, single, aligned);
    return encodeRaw(raw, clock, cluster.metaState.encoderVersion).then((made) => insert([...given, ...made]));
  }

  #answer(response: Init<InsertResponse>, sizeBytes: number): void {
    this.#answers.push(response);
    if (this.#answers.length === 1) this.#options.clock.endOfTurn(() => this.#sendAnswers());
    this.#requests--;
    this.#bytes -= sizeBytes;
    this.#flow();
  }

  #sendAnswers(): void {
    const responses = this.#answers;
    this.#answers = [];
    if (!this.#closed.signal.aborted) this.#stream.write(encodeMessage(InsertResponses, { responses }));
    this.#noteAnswered();
  }
}

function isOfOneSession(requests: readonly InsertRequest[]): boolean {
  for (const { session } of requests) if (session !== requests[0]?.session) return false;
  return true;
}

function sizeOf({ blocks, raw, plainRows }: InsertRequest): number {
  let bytes = plainRows.length;
  for (const { block } of blocks) bytes += block.length;
  for (const { times, columns } of raw) {
    bytes += times.length;
    for (const { values, texts } of columns) bytes += texts.reduce((sum, text) => sum + text.length, values.length);
  }
  return bytes;
}

/** Returns the client address of the node to which the client should send its next write. */
export function redirectTo(
  { cluster, sessions }: Pick<Serving, "cluster" | "sessions">,
  { principal }: Session,
  node: NodeId | undefined,
): { readonly nodeId: number; readonly address: string } | undefined {
  if (node === undefined) return undefined;
  const member = cluster.members.find(({ id }) => id === node);
  if (member === undefined || !sessions.otherMachines.mayRedirect(principal, member.addresses.host)) return undefined;
  return clientAddressOf(member);
}

export function clientAddressOf({ id, addresses }: MemberRecord): {
  readonly nodeId: number;
  readonly address: string;
} {
  return { nodeId: id, address: `${addresses.host}:${addresses.clientPort}` };
}

const TIME_BYTES = 8;

/** A block reports a malformed text or a malformed logical type with the better error. */
function isSingleRow({ times, columns }: RawTablet): boolean {
  return times.length === TIME_BYTES && columns.every(({ texts, meaning }) => meaning === "" && texts.every(isUtf8));
}

/**
 * Encodes rows that the client sent unencoded, and yields to the event loop after each block.
 *
 * Errors: PATH_INVALID, TABLET_SHAPE, TYPE_MISMATCH, VALUE_OUT_OF_RANGE, TABLET_TOO_LARGE.
 */
export async function encodeRaw(
  tablets: readonly RawTablet[],
  clock: Clock,
  encoderVersion: EncoderVersion,
): Promise<DeviceBlock[]> {
  const blocks: DeviceBlock[] = [];
  for (const tablet of tablets) {
    const { device, measurements, meanings, times, columns } = rowsOf(tablet);
    for (const batch of tabletBatches(times, columns)) {
      if (blocks.length > 0) await yieldTurn(clock);
      blocks.push({ device, measurements, meanings, block: encodeBlock(batch, encoderVersion) });
    }
  }
  return blocks;
}

function rowsOf({ device, times, columns }: RawTablet): DeviceRows {
  splitPath(device);
  const rows = times.length / TIME_BYTES;
  if (!Number.isInteger(rows) || rows === 0 || columns.length === 0)
    throw shape(device, `invalid shape: ${times.length} bytes of timestamps (8 per row) and ${columns.length} columns`);
  return {
    device,
    measurements: columns.map(({ name }) => name),
    meanings: logicalTypesOf(
      device,
      columns.map(({ meaning }) => meaning),
    ),
    columns: columns.map((column) => columnOf(device, column, rows)),
    times: new BigInt64Array(memoryOf(times)),
  };
}

function logicalTypesOf(device: string, names: readonly string[]): DeviceBlock["meanings"] {
  if (names.every((name) => name === "")) return undefined;
  return names.map((name) => {
    if (name === "") return undefined;
    if (isLogicalType(name)) return name;
    throw shape(device, `unknown logical column type '${name.slice(0, 40)}': use STRING, DATE or TIMESTAMP`);
  });
}

function columnOf(device: string, { name, type: typeText, values, texts, present }: RawColumn, rows: number): Column {
  if (!isNode(name))
    throw new RingtideError("PATH_INVALID", `tablet of ${device}: '${name}' is not a valid measurement name`);
  const wantedBits = (rows + 7) >>> 3;
  if (present.length !== 0 && present.length !== wantedBits)
    throw shape(device, `column ${name} has a null bitmap of ${present.length} bytes instead of ${wantedBits}`);
  const bits = present.length === 0 ? undefined : present;
  const type = typeOf(typeText);
  if (isBytesType(type)) {
    if (texts.length !== rows) throw shape(device, `column ${name} has ${texts.length} strings for ${rows} rows`);
    return { type, values: textsOf(texts), present: bits };
  }
  const wanted = rows * widthOf(type);
  if (values.length !== wanted)
    throw shape(device, `column ${name} has ${values.length} bytes of values instead of ${wanted}`);
  if (type === DataType.BOOLEAN && values.some((value) => value > 1))
    throw new RingtideError("VALUE_OUT_OF_RANGE", `tablet of ${device}, column ${name}: BOOLEAN bytes must be 0 or 1`);
  return { ...valuesOver(type, memoryOf(values)), present: bits };
}

function textsOf(texts: readonly Uint8Array[]) {
  const offsets = new Uint32Array(texts.length + 1);
  for (const [i, text] of texts.entries()) offsets[i + 1] = (offsets[i] as number) + text.length;
  return { offsets, bytes: concatBytes(texts) };
}

/** Copies the bytes, because a typed array must be aligned and a message field may start at any offset. */
function memoryOf(bytes: Uint8Array): ArrayBuffer {
  return new Uint8Array(bytes).buffer;
}

function shape(device: string, what: string): RingtideError {
  return new RingtideError("TABLET_SHAPE", `tablet of ${device}: ${what}`);
}
