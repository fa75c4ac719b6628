import { concatBytes, type ErrorCode, RingtideError, yieldTurn } from "@ringtide/common";
import type { Caller, DoorHost } from "@ringtide/session";
import type { BatchWriter } from "../rows/batch-writer.ts";
import { RowBatch } from "../rows/row-batch.ts";
import { LF } from "./bytes.ts";
import type { NameCache } from "./name-cache.ts";
import { LineParser, type LineRefusal, MAX_LINE_BYTES } from "./parser.ts";
import type { TimeUnit } from "./times.ts";

/** The input that is parsed without yielding to the event loop. */
const STRETCH_BYTES = 256 * 1024;
/** A line that is too long is skipped, but only if its end comes within this many bytes. */
const MAX_OPEN_BYTES = 4 * MAX_LINE_BYTES;
const NAMED_LINES = 10;

/** What the requests of one port share. */
export interface LineParts {
  readonly host: DoorHost;
  readonly cache: NameCache;
  readonly writer: BatchWriter;
}

/** The outcome of a body. */
export class Report {
  points = 0;
  /** The lines that were refused, entirely or in part. */
  badLines = 0;
  readonly codes = new Set<ErrorCode>();
  /** The first refusal of each of the first bad lines. */
  first: readonly LineRefusal[] = [];

  /** Takes all refusals of the lines that follow those already added. */
  add(refusals: readonly LineRefusal[]): void {
    const sorted = refusals.toSorted((a, b) => a.origin - b.origin);
    const lines = sorted.filter(({ origin }, i) => origin !== sorted[i - 1]?.origin);
    for (const { code } of refusals) this.codes.add(code);
    this.badLines += lines.length;
    this.first = [...this.first, ...lines.slice(0, NAMED_LINES - this.first.length)];
  }
}

/** A refusal takes about this much memory until its batch is written. */
const REFUSAL_BYTES = 256;

/** Writes one body of any size. While a batch is being written, the next one is parsed, and no more than that. */
export class BodyWrite {
  readonly #parts: LineParts;
  readonly #caller: Caller;
  readonly #parser: LineParser;
  readonly #report = new Report();
  #batch = new RowBatch();
  #refusals: LineRefusal[] = [];
  /** The input that has not been parsed, because its line is incomplete. */
  #open: Uint8Array[] = [];
  #openBytes = 0;
  /** An incomplete line is parsed again only when it has doubled, so that the total time stays linear. */
  #retryBytes = 0;
  #writing: Promise<void> = Promise.resolve();

  constructor(parts: LineParts, caller: Caller, database: string, unit: TimeUnit) {
    this.#parts = parts;
    this.#caller = caller;
    this.#parser = new LineParser(parts.cache, {
      database,
      unit,
      precision: parts.host.config.timestampPrecision,
      now: caller.node.cluster.time.nowTicks(),
      refuse: (refusal) => this.#refusals.push(refusal),
    });
  }

  /** Resolves when every line is committed or refused. If it rejects, earlier lines may have been written. */
  async run(chunks: AsyncIterable<Uint8Array>): Promise<Report> {
    const { shared } = this.#caller.node.sessions;
    let stretchBytes = 0;
    for await (const chunk of chunks)
      for (let at = 0; at < chunk.length; at += STRETCH_BYTES) {
        const piece = chunk.subarray(at, at + STRETCH_BYTES);
        this.#take(piece);
        if (this.#openBytes > MAX_OPEN_BYTES) await this.#giveUp();
        if (this.#batch.sizeBytes + REFUSAL_BYTES * this.#refusals.length >= this.#parts.writer.maxBatchBytes) {
          await shared.inTime(this.#writing);
          this.#send();
        }
        stretchBytes += piece.length;
        if (stretchBytes < STRETCH_BYTES) continue;
        stretchBytes = 0;
        await yieldTurn(this.#parts.host.clock);
      }
    this.#parser.parseAll(this.#batch, concatBytes(this.#open));
    this.#send();
    await shared.inTime(this.#writing);
    return this.#report;
  }

  /** Copies only the line that spans two pieces, unless it has a line break in a string. */
  #take(piece: Uint8Array): void {
    const cut = this.#openBytes === 0 ? 0 : piece.indexOf(LF) + 1;
    if (cut > 0) this.#parse(piece.subarray(0, cut));
    this.#parse(piece.subarray(cut));
  }

  #parse(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    this.#open.push(bytes);
    this.#openBytes += bytes.length;
    const isDue = this.#openBytes >= this.#retryBytes && bytes.includes(LF);
    // Many small chunks are joined, because each takes far more memory than its bytes.
    if (!isDue && this.#openBytes <= MAX_OPEN_BYTES && this.#open.length < 1024) return;
    const all = this.#open.length === 1 ? bytes : concatBytes(this.#open);
    const rest = all.subarray(this.#parser.parse(this.#batch, all));
    this.#open = rest.length === 0 ? [] : [rest];
    this.#openBytes = rest.length;
    this.#retryBytes = rest.includes(LF) ? 2 * rest.length : 0;
  }

  /** Writes the lines before one that does not end, and throws. */
  async #giveUp(): Promise<never> {
    this.#send();
    await this.#caller.node.sessions.shared.inTime(this.#writing);
    const { line } = this.#parser;
    const { badLines } = this.#report;
    const written = `The lines before it were written${badLines === 0 ? "" : `, except for ${badLines} bad ones`}`;
    throw new RingtideError(
      "TABLET_TOO_LARGE",
      `line ${line} is longer than 1 MiB, or has a string that is not closed. ${written}, and the rest was not read`,
    );
  }

  /** Writes the current batch after the one before it, so that the later of two points wins. */
  #send(): void {
    const { host, writer } = this.#parts;
    const batch = this.#batch;
    const unparsed = this.#refusals;
    this.#batch = new RowBatch();
    this.#refusals = [];
    this.#parser.countAdjustments(host.protocols, "line");
    for (const [code, all] of Map.groupBy(unparsed, (refusal) => refusal.code))
      host.protocols.refused("line", code, all.length, describe(all[0] as LineRefusal));
    this.#writing = this.#writing.then(async () => {
      const outcome = batch.rows === 0 ? undefined : await writer.write(this.#caller, batch);
      this.#report.points += outcome?.points ?? 0;
      this.#report.add([...unparsed, ...(outcome?.refusals ?? [])]);
    });
    // The next wait gets the error. There is none if the body fails first, and then the client gets that error.
    this.#writing.catch(() => undefined);
  }
}

export function describe({ origin, message, text }: LineRefusal): string {
  return text === undefined ? `line ${origin}: ${message}` : `line ${origin}: unable to parse '${text}': ${message}`;
}
