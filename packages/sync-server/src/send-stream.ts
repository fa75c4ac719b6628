import {
  asRingtideError,
  type Clock,
  type Compression,
  detailsJson,
  type Logger,
  RingtideError,
  type ServedStream,
} from "@ringtide/common";
import { decodeMessage, encodeMessage, SyncAnswer, type SyncChunk, SyncPart } from "@ringtide/proto";
import type { CallCounts, Principal, ServingNode } from "@ringtide/session";
import { noticesOf, withChecks } from "./conflicts.ts";
import { refuseOldClient } from "./greet.ts";
import { IncomingRange } from "./incoming-range.ts";
import { type Outcome, PieceQueue } from "./piece-queue.ts";
import { memoryOf, readChunk } from "./read-chunk.ts";
import type { SharedMemory } from "./shared-memory.ts";
import { takePieces } from "./take-pieces.ts";
import type { Windows } from "./windows.ts";

export interface SendStreamOptions {
  readonly principal: Principal;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly compression: Compression;
  readonly calls: CallCounts;
  readonly serving: () => ServingNode;
  /** Shared by all streams of the node. */
  readonly memory: SharedMemory;
  readonly windows: Windows;
  readonly retryTimeoutMs: number;
  readonly chunkBytes: number;
  readonly joinedBytes: number;
}

/** Serves the `Send` stream of one sync client. It reads and validates parts while earlier ones are being written. */
export class SendStream {
  readonly #stream: ServedStream;
  readonly #options: SendStreamOptions;
  readonly #cut = new AbortController();
  readonly #queue: PieceQueue;
  readonly #arrived: Uint8Array[] = [];
  #reading: Promise<void> | undefined;
  #range: IncomingRange | undefined;
  #lastSequence = 0;

  constructor(stream: ServedStream, options: SendStreamOptions) {
    this.#stream = stream;
    this.#options = options;
    const { signal } = this.#cut;
    this.#queue = new PieceQueue(options.joinedBytes, (range, pieces) =>
      takePieces(range, pieces, { ...options, signal }),
    );
    const leave = options.windows.open();
    stream.onClose((error) => {
      leave();
      this.#cut.abort(error ?? new RingtideError("NET_CLOSED", "the sync client closed the stream"));
    });
    stream.beforeEnd(async () => {
      await this.#reading;
      await this.#queue.idle();
    });
    stream.onMessage((message) => {
      this.#arrived.push(message);
      this.#reading ??= this.#readAll();
    });
  }

  /** Pauses the stream until the received messages have memory and queue space. */
  async #readAll(): Promise<void> {
    this.#stream.pause(true);
    try {
      for (let message = this.#arrived.shift(); message !== undefined; message = this.#arrived.shift()) {
        await this.#read(decodeMessage(SyncPart, message, "sync stream message"));
        await this.#queue.room();
      }
    } catch (error) {
      this.#stream.close(asRingtideError(error));
    }
    this.#reading = undefined;
    this.#stream.pause(false);
  }

  async #read({ sequence, range, chunk }: SyncPart): Promise<void> {
    if (sequence <= this.#lastSequence)
      throw new RingtideError(
        "SEQUENCE_INVALID",
        `part ${sequence} of a sync stream arrived after part ${this.#lastSequence}`,
      );
    this.#lastSequence = sequence;
    if (range !== null) {
      const incoming = new IncomingRange(range);
      refuseOldClient(range.protocol);
      this.#range = incoming;
      const done = (outcome: Outcome): void => {
        if (outcome.error === undefined) this.#heard(incoming, 0);
        this.#answer(sequence, outcome);
      };
      this.#queue.add({ ...incoming.beginning, done });
    } else if (chunk !== null && this.#range !== undefined) await this.#readChunk(sequence, chunk, this.#range);
    else
      throw new RingtideError(
        "FRAME_MALFORMED",
        "a part of a sync stream is empty, or is a chunk sent before its range",
      );
  }

  async #readChunk(sequence: number, chunk: SyncChunk, range: IncomingRange): Promise<void> {
    const { memory, compression, calls, chunkBytes, joinedBytes } = this.#options;
    const sentBytes = chunk.items.length;
    const bufferedBytes = memoryOf(chunk, chunkBytes);
    await memory.take(bufferedBytes, this.#cut.signal);
    const sinceMs = calls.nowMs;
    const outcomes: Outcome[] = [];
    const end = () => {
      memory.give(bufferedBytes);
      const outcome = joined(outcomes);
      if (outcome.error === undefined) {
        calls.inserted(sinceMs, outcome.affected);
        this.#heard(range, sentBytes);
      }
      this.#answer(sequence, outcome);
    };
    try {
      // After a failure, chunks get the same error without being decoded.
      const pieces =
        range.failure === undefined
          ? range.piecesOf(withChecks(await readChunk(chunk, compression, chunkBytes)), joinedBytes)
          : [range.nothing];
      for (const piece of pieces)
        this.#queue.add({
          ...piece,
          done: (outcome) => {
            if (outcomes.push(outcome) === pieces.length) end();
          },
        });
    } catch (error) {
      // Earlier pieces are still written.
      await this.#queue.idle();
      range.failure ??= asRingtideError(error);
      outcomes.push({ error: range.failure, affected: 0, refused: [] });
      end();
    }
  }

  /** Only an accepted part counts, because anybody can name the feed of another source. */
  #heard({ origin }: IncomingRange, bytes: number): void {
    this.#options.serving().cluster.sourceContacts.heard(origin.feed, bytes);
  }

  #answer(sequence: number, outcome: Outcome): void {
    const { error, affected, expired, refused } = outcome;
    if (error !== undefined) this.#options.calls.failed(error);
    const failure = error && { code: error.code, message: error.message, detailsJson: detailsJson(error) };
    const notices = { conflicts: noticesOf(outcome.conflicts), heldBack: noticesOf(outcome.heldBack) };
    const answer = { sequence, affected, expired, refused, ...notices, windowBytes: this.#options.windows.bytes };
    this.#stream.write(encodeMessage(SyncAnswer, { ...answer, ...(failure && { error: failure }) }));
  }
}

function joined(outcomes: readonly Outcome[]): Outcome {
  const error = outcomes.find((outcome) => outcome.error !== undefined)?.error;
  return {
    ...(error !== undefined && { error }),
    affected: outcomes.reduce((sum, { affected }) => sum + affected, 0),
    expired: outcomes.reduce((sum, { expired = 0 }) => sum + expired, 0),
    refused: outcomes.flatMap(({ refused }) => refused),
    conflicts: outcomes.flatMap(({ conflicts = [] }) => conflicts),
    heldBack: outcomes.flatMap(({ heldBack = [] }) => heldBack),
  };
}
