import { RingtideError, type ThreadPool } from "@ringtide/common";
import type { Caller, EndpointHost, WriteProgress, WriteSender } from "@ringtide/session";
import type { BatchWriter } from "../rows/batch-writer.ts";
import { ParsedRows } from "../rows/parsed-rows.ts";
import { ThreadRows } from "../rows/thread-rows.ts";
import { ExportFile } from "./export-file.ts";
import type { NameCache } from "./name-cache.ts";
import { PARSE_PIECE } from "./parse-task.ts";
import type { LineRefusal } from "./parser.ts";
import {
  type BodySettings,
  MAX_OPEN_BYTES,
  type ParsedPiece,
  type Piece,
  PieceBuffer,
  parsePiece,
  REFUSAL_BYTES,
} from "./piece.ts";
import { type Collision, CAPACITY as RECENT_LINES, type RecentLines } from "./recent-lines.ts";
import { collisionLoss, describe, expiredLines, type Loss, Report } from "./report.ts";
import type { TimeUnit } from "./times.ts";

/** The input that is parsed without yielding to the event loop. */
const PIECE_BYTES = 256 * 1024;
/** With threads, each piece becomes a batch. Typical lines take up to four times their size in a batch. */
const THREAD_PIECES_PER_BATCH = 4;
/** A body up to this size is parsed on the event loop, even if there are threads. */
const SMALL_BODY_BYTES = 64 * 1024;
/** Bounds the memory of a body that arrives a few bytes at a time. */
const MAX_CHUNKS = 1024;
/** A sender is slow once the node has waited this long for its chunks in total. */
const SLOW_SENDER_MS = 1000;

/** What the requests of one port share. */
export interface LineParts {
  readonly host: EndpointHost;
  readonly cache: NameCache;
  /** Allocates its memory at the first call. */
  readonly recentLines: () => RecentLines;
  readonly writer: BatchWriter;
}

/** Writes one body of any size. While a batch is being written, the next one is parsed, and no more than that. */
export class BodyWrite {
  readonly #parts: LineParts;
  readonly #caller: Caller;
  readonly #sender: WriteSender;
  /** The chunks that wait for admission. */
  readonly #received: Uint8Array[] = [];
  #receivedBytes = 0;
  #admittedBytes = 0;
  /** The total wait for memory and admission. */
  #queuedMs = 0;
  /** The total wait for the sender. */
  #senderMs = 0;
  readonly #settings: BodySettings;
  #progress: Pick<Piece, "line" | "file">;
  readonly #report = new Report();
  #batch = new ParsedRows();
  #refusals: LineRefusal[] = [];
  #collisions: Collision[] = [];
  /** The latest lines that lost values. A line may collide with one of an earlier batch. */
  readonly #badLines = new Set<number | undefined>();
  #request: number | undefined;
  #writing: Promise<void> = Promise.resolve();
  /**
   * The latest wait, for the login or a batch. The rest of the body may have arrived before it, so it counts against the
   * last wait.
   */
  #waitedMs: number;

  constructor(
    parts: LineParts,
    caller: Caller,
    file: ExportFile,
    /** Undefined if the request names none, and the default is nanoseconds. */
    unit: TimeUnit | undefined,
    sender: WriteSender = { user: caller.principal.name, protocol: "line" },
  ) {
    this.#parts = parts;
    this.#caller = caller;
    this.#sender = sender;
    this.#waitedMs = caller.logInMs ?? 0;
    const { metaState, time } = caller.node.cluster;
    const { salt } = metaState.formation.slotStrategy;
    this.#settings = {
      unit: unit ?? "ns",
      isUnitAssumed: unit === undefined,
      precision: parts.host.config.timestampPrecision,
      salt,
      now: time.nowTicks(),
    };
    this.#progress = { line: 1, file };
  }

  /**
   * Resolves when every line is committed or refused. If it rejects, earlier lines may have been written.
   * If other requests need the memory of a slow sender, its batch is written early, and `keepOnly` gets the size of the rest.
   */
  async run(chunks: AsyncIterable<Uint8Array>, keepOnly?: (bytes: number) => void): Promise<Report> {
    const { host, writer } = this.#parts;
    const { writeGate, shared } = this.#caller.node.sessions;
    writeGate.check(this.#sender);
    const { maxBatchBytes } = writer;
    const pieceBytes =
      host.writeThreads === undefined ? Math.min(PIECE_BYTES, maxBatchBytes) : maxBatchBytes / THREAD_PIECES_PER_BATCH;
    // Pieces end at fixed positions, so the batches do not depend on how the network has divided the body.
    const buffer = new PieceBuffer(Math.ceil(pieceBytes));
    let newBytes = 0;
    for await (const chunk of this.#timed(chunks)) {
      newBytes += chunk.length;
      this.#received.push(chunk);
      this.#receivedBytes += chunk.length;
      // Under load, a usual body is admitted as a whole. Otherwise it is parsed while the rest arrives.
      const enoughBytes = writeGate.isLightlyLoaded ? pieceBytes : maxBatchBytes;
      if (newBytes > pieceBytes && this.#senderMs >= SLOW_SENDER_MS && writeGate.lacksOnlyMemory) {
        await this.#admit(() => this.#writeReceived(buffer));
        keepOnly?.(Math.max(Math.ceil(pieceBytes), buffer.bytes.length));
        newBytes = 0;
      } else if (this.#receivedBytes >= enoughBytes || this.#received.length >= MAX_CHUNKS)
        await this.#admit(() => this.#parseReceived(buffer));
    }
    await this.#admit(async () => {
      await this.#parseReceived(buffer);
      while (await this.#parse(buffer, true)) await this.#sendInTurn();
      buffer.release();
      this.#send();
      await shared.inTime(this.#writing, this.#waitedMs);
    });
    return this.#report;
  }

  /** Puts the wait for the memory of the next chunk under the time limits of admission. */
  async waitForMemory(memory: Promise<void>, declaredBytes: number): Promise<void> {
    const { host, writer } = this.#parts;
    const sinceMs = host.clock.monotonicMs();
    const bytes = Math.min(Math.max(declaredBytes, this.#receivedBytes), writer.maxBatchBytes);
    await this.#caller.node.sessions.writeGate.waitFor(this.#sender, bytes, memory, this.#admission);
    const waitedMs = host.clock.monotonicMs() - sinceMs;
    this.#queuedMs += waitedMs;
    // `#timed` sees this wait as part of the wait for the chunk.
    this.#senderMs -= waitedMs;
  }

  /** A body of many batches may take any time, so each of its later waits has a time limit of its own. */
  get #admission(): WriteProgress {
    const isContinued = this.#admittedBytes >= this.#parts.writer.maxBatchBytes;
    return { isContinued, waitedMs: isContinued ? 0 : this.#queuedMs };
  }

  async #admit(act: () => Promise<void>): Promise<void> {
    const { clock } = this.#parts.host;
    const sinceMs = clock.monotonicMs();
    const start = (): Promise<void> => {
      this.#queuedMs += clock.monotonicMs() - sinceMs;
      return act();
    };
    await this.#caller.node.sessions.writeGate.run(this.#sender, this.#receivedBytes, start, this.#admission);
    this.#admittedBytes += this.#receivedBytes;
    this.#receivedBytes = 0;
  }

  /** Moves the received chunks to the buffer, and parses each piece that they complete. */
  async #parseReceived(buffer: PieceBuffer): Promise<void> {
    const { host, writer } = this.#parts;
    for (let chunk = this.#received.shift(); chunk !== undefined; chunk = this.#received.shift())
      for (let at = 0; at < chunk.length; ) {
        at += buffer.fill(chunk.subarray(at), this.#receivedBytes);
        if (!buffer.isFull) continue;
        while (await this.#parse(buffer, false)) await this.#sendInTurn();
        if (buffer.bytes.length > MAX_OPEN_BYTES) await this.#giveUp();
        const refusalBytes = REFUSAL_BYTES * (this.#refusals.length + this.#collisions.length);
        if (host.writeThreads !== undefined || this.#batch.sizeBytes + refusalBytes >= writer.maxBatchBytes)
          await this.#sendInTurn();
        await this.#caller.node.sessions.writeGate.yieldTurn();
      }
  }

  /** Writes all complete pieces, so that only the buffer still takes memory. */
  async #writeReceived(buffer: PieceBuffer): Promise<void> {
    await this.#parseReceived(buffer);
    await this.#sendInTurn();
    await this.#caller.node.sessions.shared.inTime(this.#writing);
  }

  /** Waits for the previous batch, and then starts to write the current one. */
  async #sendInTurn(): Promise<void> {
    const { clock } = this.#parts.host;
    const sinceMs = clock.monotonicMs();
    await this.#caller.node.sessions.shared.inTime(this.#writing);
    this.#waitedMs = clock.monotonicMs() - sinceMs;
    this.#send();
  }

  /**
   * Returns true if the batch became full before the end of the piece. Only a parsed piece tells where the next one
   * begins, so a body uses one thread at a time.
   */
  async #parse(buffer: PieceBuffer, isLast: boolean): Promise<boolean> {
    const { host, cache, recentLines, writer } = this.#parts;
    const { line, file } = this.#progress;
    // A piece on the event loop is small enough to be parsed whole.
    const maxBatchBytes = host.writeThreads === undefined ? undefined : writer.maxBatchBytes;
    const piece = { settings: this.#settings, line, file, bytes: buffer.bytes, isLast, maxBatchBytes };
    const threads = line > 1 || piece.bytes.length > SMALL_BODY_BYTES ? host.writeThreads : undefined;
    const parsed =
      threads === undefined ? parsePiece(cache, this.#batch, piece) : await this.#parseOn(threads, piece, buffer);
    this.#progress = parsed;
    buffer.restart(parsed.parsedBytes);
    for (const refusal of parsed.refusals) this.#refusals.push(refusal);
    for (const [how, count, example] of parsed.adjustments) host.protocols.adjusted("line", how, count, example);
    if (parsed.timed.length === 0) return parsed.isCut;
    this.#request ??= recentLines().nextRequest();
    for (const collision of recentLines().add(this.#request, this.#batch, parsed.timed))
      this.#collisions.push(collision);
    return parsed.isCut;
  }

  async #parseOn({ compute, count }: ThreadPool, piece: Piece, buffer: PieceBuffer): Promise<ParsedPiece> {
    const { cache, host } = this.#parts;
    const sinceMs = host.clock.monotonicMs();
    const ended = new AbortController();
    const paths = cache.threadPaths.begin(count);
    const task = compute
      .run(
        PARSE_PIECE,
        { ...piece, cacheBytes: cache.maxBytes, paths: paths.request },
        { transfer: [piece.bytes.buffer], signal: ended.signal },
      )
      .then(({ update, ...output }) => ({ ...output, numbered: paths.receive(update) }));
    const { shared } = this.#caller.node.sessions;
    const { rows, numbered, memory, ...parsed } = await shared.inTime(task).catch((error: unknown) => {
      // Otherwise the task would stay in the queue, while its sender repeats the request.
      ended.abort(error);
      throw error;
    });
    this.#waitedMs += host.clock.monotonicMs() - sinceMs;
    buffer.restore(memory);
    this.#batch = ThreadRows.unpack(rows, numbered);
    return { ...parsed, file: ExportFile.fromClone(parsed.file) };
  }

  /** Deducts the time spent waiting for the sender, which was then not waiting for the response. */
  async *#timed(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const { clock } = this.#parts.host;
    let askedMs = clock.monotonicMs();
    const deduct = (): void => {
      const elapsedMs = clock.monotonicMs() - askedMs;
      this.#senderMs += elapsedMs;
      this.#waitedMs = Math.max(0, this.#waitedMs - elapsedMs);
    };
    for await (const chunk of chunks) {
      deduct();
      yield chunk;
      askedMs = clock.monotonicMs();
    }
    deduct();
  }

  /** Writes the lines before one that does not end, and throws. */
  async #giveUp(): Promise<never> {
    this.#send();
    await this.#caller.node.sessions.shared.inTime(this.#writing, this.#waitedMs);
    const { line } = this.#progress;
    const { badLines } = this.#report;
    const written = `The lines before it were written${badLines === 0 ? "" : `, except for ${badLines} bad ones`}`;
    throw new RingtideError(
      "TABLET_TOO_LARGE",
      `line ${line} is longer than 1 MiB, or has a string that is not closed. ${written}, and the rest was not read`,
    );
  }

  /** Writes the current batch after the one before it, so that the later of two points wins. */
  #send(): void {
    const { host } = this.#parts;
    const batch = this.#batch;
    const unparsed = this.#refusals;
    const collisions = this.#collisions;
    this.#batch = new ParsedRows();
    this.#collisions = [];
    this.#refusals = [];
    for (const [unit, ofUnit] of Map.groupBy(unparsed, unitOf))
      for (const [code, all] of Map.groupBy(ofUnit, (refusal) => refusal.code)) {
        const count = all.reduce((sum, { points = 1 }) => sum + points, 0);
        host.protocols.refused("line", code, count, describe(all[0] as LineRefusal), [], unit);
      }
    this.#writing = this.#writing.then(() => this.#write(batch, unparsed, collisions));
    // The next wait gets the error. There is none if the body fails first, and then the client gets that error.
    this.#writing.catch(() => undefined);
  }

  async #write(batch: ParsedRows, unparsed: readonly Loss[], collisions: readonly Collision[]): Promise<void> {
    if (batch.rows === 0) return this.#report.add(0, unparsed);
    const { host, writer } = this.#parts;
    const precision = host.config.timestampPrecision;
    const { points, refusals, expired, deferred } = await writer.write(this.#caller, batch);
    if (deferred !== undefined) throw deferred.error;
    const { ttls } = this.#caller.node.cluster.metaState;
    const tooOld = expired === undefined ? [] : expiredLines(batch, refusals, { expired, ttls, precision });
    const losses: Loss[] = [...unparsed, ...refusals, ...tooOld];
    // A value that was not stored has overwritten nothing, and its line is reported anyway.
    const badLines = this.#badLines;
    for (const line of badLines.values().take(Math.max(0, badLines.size - RECENT_LINES))) badLines.delete(line);
    if (this.#request !== undefined) for (const { origin } of losses) badLines.add(origin);
    let overwritten = 0;
    let example = "";
    for (const collision of collisions) {
      if (badLines.has(collision.line) || badLines.has(collision.earlierLine)) continue;
      const loss = collisionLoss(collision, precision);
      overwritten += collision.points;
      example ||= describe(loss);
      // Otherwise all points of this request can be read.
      if (collision.earlierLine !== undefined) losses.push(loss);
    }
    if (overwritten > 0) host.protocols.adjusted("line", "timeCollided", overwritten, example);
    this.#report.add(points, losses);
  }
}

/** A refusal without a text is about one value. The points of a line are unknown unless its fields were read. */
function unitOf({ text, points }: LineRefusal): "points" | "unreadable" {
  return text === undefined || points !== undefined ? "points" : "unreadable";
}
