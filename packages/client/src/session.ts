import {
  asRingtideError,
  assert,
  type Clock,
  deferred,
  hasInto,
  msText,
  type Random,
  RingtideError,
} from "@ringtide/common";
import {
  CancelRequest,
  type DeviceBlock,
  ExecuteRequest,
  encodeMessage,
  errorFromWire,
  type Init,
  type InsertRequest,
  type InsertResponse,
  type NodeAddress,
  type OpenSessionResponse,
  type RawTablet as RawMessage,
} from "@ringtide/proto";
import { type LargeText, longestText, NEWEST_ENCODER_VERSION, writeTooLarge } from "@ringtide/tsfile";
import { LeaderHints, type LinkSettings, type NodeLink, NodePool, withRetries } from "./nodes.ts";
import { RawTablet } from "./raw-tablet.ts";
import { Result, ResultReader } from "./result.ts";
import { bindStatement, bindText, type SqlParameter, SqlStatement } from "./sql.ts";
import { Tablet, type TabletInput, tabletFor } from "./tablet.ts";
import { type Precision, precisionOf } from "./time.ts";
import { RowWriter, type WriterOptions } from "./writer/row-writer.ts";

export interface ExecuteOptions {
  /** One value for each `?` outside of strings and comments. A value is never read as SQL, whatever it contains. */
  readonly parameters?: readonly SqlParameter[];
  /** Time limit for the statement. Default: `query_timeout_ms` of the node. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /** Default: the node's setting. */
  readonly consistency?: "strong" | "mid" | "weak";
}

export interface InsertOptions {
  /** Stops waiting. The insert may take effect nevertheless. */
  readonly signal?: AbortSignal;
  /** Devices that the insert creates are aligned. */
  readonly aligned?: boolean;
}

/** Rows of one device: a tablet, or the input of `tabletFromArrays`. */
export type Insertable = Tablet | RawTablet | TabletInput;

/** What the node reported about the cluster when the session opened. */
export type ClusterInfo = Pick<
  OpenSessionResponse,
  "clusterUuid" | "clusterName" | "nodeId" | "nodes" | "precision" | "maxWriteBytes" | "serverVersion"
>;

export interface SessionSettings extends LinkSettings {
  readonly clock: Clock;
  readonly random: Random;
  readonly retryTimeoutMs: number;
}

const MAX_HINTS = 100_000;
/**
 * The longest that a call may last. The node enforces the query's time limit, and does not count the time in which it
 * waits for the reader of the result.
 */
const LONGEST_CALL_MS = 24 * 60 * 60 * 1000;
/** Added to the query's time limit, so that the node's own time-out comes first: its error says more. */
const TIMEOUT_MARGIN_MS = 1000;

/**
 * Matches statements that only read. All others are sent with a sequence number, so that they take effect at most once.
 */
const READS = /^[\s(]*(select|show|count|describe|explain)\b/i;

function onlyReads(sql: string): boolean {
  return READS.test(sql) && !hasInto(sql);
}

interface Content {
  readonly blocks: readonly DeviceBlock[];
  readonly raw: readonly Init<RawMessage>[];
}

/** The part of an insert that all its attempts share. */
interface Insertion extends Content {
  readonly sequence: number;
  readonly sizeBytes: number;
  /** The first device. The insert is sent to the leader of its group. */
  readonly device: string;
  readonly signal: AbortSignal | undefined;
  readonly aligned: boolean;
}

/** A session with the cluster. Make it with `connect`. */
export class Session {
  readonly #settings: SessionSettings;
  readonly #pool: NodePool;
  readonly #hints = new LeaderHints(MAX_HINTS);
  readonly #sequences = new Sequences();
  #opened: OpenSessionResponse | undefined;
  #window = new Window(1, 1);
  #lastStatement = 0;
  #closed = false;
  readonly #writers = new Set<RowWriter>();

  constructor(settings: SessionSettings) {
    this.#settings = settings;
    this.#pool = new NodePool(settings, settings.clock);
  }

  /** Opens the session at the first node that answers. When none does, fails with the last node's error. */
  async open(addresses: readonly string[]): Promise<void> {
    for (const address of addresses) this.#pool.add(address);
    let last = new RingtideError("CONFIG_INVALID_VALUE", "no address to connect to");
    for (const link of this.#pool.links) {
      try {
        this.#welcome(await link.open());
        return;
      } catch (error) {
        last = asRingtideError(error);
        if (!last.spec.retryable && last.code !== "TLS_FAILED") throw last;
        this.#pool.down(link);
      }
    }
    throw last;
  }

  #welcome(opened: OpenSessionResponse): void {
    this.#opened = opened;
    this.#window = new Window(opened.insertWindowRequests, opened.insertWindowBytes);
    for (const node of opened.nodes) this.#pool.add(node.address);
  }

  get cluster(): ClusterInfo {
    assert(this.#opened !== undefined, "a session is open before it is used");
    return this.#opened;
  }

  #policy(signal: AbortSignal | undefined) {
    if (this.#closed) throw new RingtideError("SESSION_UNKNOWN", "this session was closed");
    const { clock, random, retryTimeoutMs } = this.#settings;
    return { pool: this.#pool, clock, random, retryTimeoutMs, signal, closed: () => this.#closed };
  }

  /**
   * Runs one statement.
   *
   * A write is repeated until it is answered and takes effect at most once. It is complete when this resolves.
   * OUTCOME_UNKNOWN means that nobody knows whether it took effect. A query is repeated, also on other nodes, until its
   * first rows arrive.
   *
   * ```ts
   * await session.execute("SELECT * FROM root.home.kitchen WHERE door = ?", { parameters: ["open"] });
   * await session.execute(sql`SELECT * FROM root.home.kitchen WHERE time >= ${new Date("2026-01-01")}`);
   * ```
   */
  async execute(statement: string | SqlStatement, options: ExecuteOptions = {}): Promise<Result> {
    const policy = this.#policy(options.signal);
    const sql = this.#bound(statement, options.parameters);
    const isRead = onlyReads(sql);
    const sequence = isRead ? 0 : this.#sequences.next();
    try {
      return await withRetries(policy, {
        preferred: () => undefined,
        // Nodes refuse some repeats of SELECT INTO. An attempt that was turned away does not count for that.
        attempt: (link, retry, isOpen) =>
          this.#statement(link, sql, options, sequence, READS.test(sql) ? isOpen : retry),
        hasEffect: !isRead,
      });
    } finally {
      if (!isRead) this.#sequences.answered(sequence);
    }
  }

  #bound(statement: string | SqlStatement, parameters: readonly SqlParameter[] | undefined): string {
    if (statement instanceof SqlStatement) return bindStatement(statement, this.#precision);
    return parameters === undefined ? statement : bindText(statement, parameters, this.#precision);
  }

  get #precision(): Precision {
    return precisionOf(this.cluster.precision);
  }

  async #statement(
    link: NodeLink,
    sql: string,
    options: ExecuteOptions,
    sequence: number,
    retry: boolean,
  ): Promise<Result> {
    const statementId = ++this.#lastStatement;
    const timeoutMs = options.timeoutMs ?? 0;
    const { session, clock } = this.#settings;
    const request = encodeMessage(ExecuteRequest, {
      session,
      sequence,
      acknowledged: this.#sequences.acknowledged,
      retry: retry && sequence > 0,
      statementId,
      sql,
      timeoutMs,
      consistency: options.consistency ?? "",
      encoderVersion: NEWEST_ENCODER_VERSION,
      knowsLaterTypes: true,
    });
    const late = new AbortController();
    const signals = [late.signal, ...(options.signal === undefined ? [] : [options.signal])];
    const call = { timeoutMs: LONGEST_CALL_MS, signal: AbortSignal.any(signals) };
    const reader = new ResultReader(link.calls.serverStream("Execute", request, call), options.signal);
    const beginMs = timeoutMs === 0 ? LONGEST_CALL_MS : timeoutMs + TIMEOUT_MARGIN_MS;
    const timer = clock.setTimer(beginMs, () =>
      late.abort(new RingtideError("NET_TIMEOUT", `${link.address} did not begin to answer within ${msText(beginMs)}`)),
    );
    const { header, first } = await reader.begin().finally(() => timer.cancel());
    return new Result(header, first, reader, { sql, precision: this.#precision }, async () => {
      const cancel = encodeMessage(CancelRequest, { session, statementId });
      await link.calls.unary("Cancel", cancel, { timeoutMs: this.#settings.requestTimeoutMs });
    });
  }

  /**
   * Writes rows, and resolves once they are on the disks of a quorum. One tablet or several can be given; several
   * together cost less than one by one.
   *
   * Many inserts may be under way at once: each first waits for a place in the window. Inserts for one device that are
   * sent one after the other keep their order while the leader stays. Inserts for one device that are under way at the
   * same time have no defined order.
   *
   * Tablets of one data group take effect together or not at all. When some groups have written their tablets and
   * others have not, the error is OUTCOME_UNKNOWN.
   */
  async insert(
    tablets: Insertable | readonly Insertable[],
    options: InsertOptions = {},
  ): Promise<{ readonly affected: number }> {
    const policy = this.#policy(options.signal);
    const all = (Array.isArray(tablets) ? tablets : [tablets]).map((rows) => encoded(rows, this.#precision));
    const device = all[0]?.device;
    if (device === undefined) return { affected: 0 };
    const sizeBytes = all.reduce((sum, tablet) => sum + tablet.sizeBytes, 0);
    const content = contentOf(all);
    if (sizeBytes > this.cluster.maxWriteBytes)
      throw writeTooLarge(sizeBytes, this.cluster.maxWriteBytes, longestTextOf(content.blocks, content.raw));
    const window = this.#window;
    await window.enter(sizeBytes);
    const sequence = this.#sequences.next();
    const insertion = {
      sequence,
      sizeBytes,
      device,
      signal: options.signal,
      aligned: options.aligned === true,
      ...content,
    };
    try {
      return await withRetries(policy, {
        preferred: () => this.#hints.get(device),
        attempt: (link, retry) => this.#insert(link, insertion, retry),
        failed: (link) => {
          if (this.#hints.get(device) === link.address) this.#hints.forget(device);
        },
        hasEffect: true,
      });
    } finally {
      this.#sequences.answered(sequence);
      window.leave(sizeBytes);
    }
  }

  async #insert(link: NodeLink, insertion: Insertion, retry: boolean): Promise<{ readonly affected: number }> {
    const { session } = this.#settings;
    const { sequence, blocks, raw, aligned } = insertion;
    const request = { session, sequence, acknowledged: this.#sequences.acknowledged, retry, blocks, raw, aligned };
    const response = await this.#answered(link, request, insertion);
    this.#follow(insertion.device, response.redirect, link);
    if (response.error !== null) throw errorFromWire(response.error);
    return { affected: response.affected };
  }

  /** Sends an insert and waits for the answer, at most `requestTimeoutMs`. */
  async #answered(
    link: NodeLink,
    request: Init<InsertRequest>,
    { sequence, sizeBytes, signal }: Insertion,
  ): Promise<InsertResponse> {
    const stream = link.insertStream();
    const { clock, requestTimeoutMs } = this.#settings;
    const { promise: given, reject } = deferred<never>();
    const onAbort = (): void => reject(signal?.reason);
    const timer = clock.setTimer(requestTimeoutMs, () =>
      reject(
        new RingtideError("NET_TIMEOUT", `${link.address} did not answer an insert in ${msText(requestTimeoutMs)}`),
      ),
    );
    signal?.addEventListener("abort", onAbort, { once: true });
    try {
      return await Promise.race([stream.send(sequence, request, sizeBytes), given]);
    } finally {
      timer.cancel();
      signal?.removeEventListener("abort", onAbort);
      stream.forget(sequence);
    }
  }

  #follow(device: string, redirect: NodeAddress | null, link: NodeLink): void {
    if (redirect !== null && redirect.address !== link.address) this.#hints.set(device, redirect.address);
  }

  /**
   * Makes a writer for programs that have one row at a time. The writer gathers rows, sends them together, and reports
   * the rows that were not written.
   *
   * ```ts
   * const writer = session.writer({ onFailure: ({ error, rows }) => console.error(rows.length, error.message) });
   * await writer.write("root.home.kitchen", new Date(), { temperature: 21.5, door: "open" });
   * await writer.close();
   * ```
   */
  writer(options: WriterOptions): RowWriter {
    this.#policy(undefined);
    const writer = new RowWriter(options, {
      insert: (tablets) => this.insert(tablets),
      clock: this.#settings.clock,
      precision: this.#precision,
      maxWriteBytes: this.cluster.maxWriteBytes,
      closed: (closed) => this.#writers.delete(closed),
    });
    this.#writers.add(writer);
    return writer;
  }

  /**
   * Closes the session's writers, which settles their rows, and then ends the session at all nodes. Other requests that
   * are still under way fail.
   */
  async close(): Promise<void> {
    if (this.#closed) return;
    if (this.#writers.size > 0) await Promise.all(Array.from(this.#writers, (writer) => writer.close()));
    if (this.#closed) return;
    this.#closed = true;
    await Promise.all(this.#pool.links.map((link) => link.close()));
  }
}

/** Programs without types may pass anything. What holds no rows must fail, not count as an empty insert. */
function encoded(rows: Insertable, precision: Precision): Tablet | RawTablet {
  if (!(rows instanceof Tablet || rows instanceof RawTablet)) return tabletFor(rows, precision);
  if (rows.precision === undefined || rows.precision === precision) return rows;
  throw new RingtideError(
    "TIME_OUT_OF_RANGE",
    `tablet of ${rows.device}: its times were converted to ${rows.precision}, the cluster keeps ${precision}: make it with precision: session.cluster.precision`,
  );
}

function contentOf(tablets: readonly (Tablet | RawTablet)[]): Content {
  const blocks: DeviceBlock[] = [];
  const raw: Init<RawMessage>[] = [];
  for (const tablet of tablets) {
    if (tablet instanceof RawTablet) raw.push(tablet.message);
    else
      for (const block of tablet.blocks)
        blocks.push({ device: tablet.device, measurements: tablet.measurements, block, meanings: tablet.meanings });
  }
  return { blocks, raw };
}

/** The longest text of an insert. It is the likely reason when the insert is too large. */
function longestTextOf(blocks: readonly DeviceBlock[], raw: readonly Init<RawMessage>[]): LargeText | undefined {
  let longest = longestText(blocks);
  for (const { device, columns = [] } of raw)
    for (const { name, texts = [] } of columns)
      for (const { length } of texts)
        if (length > (longest?.sizeBytes ?? 0)) longest = { series: `${device}.${name}`, sizeBytes: length };
  return longest;
}

/**
 * Bounds the inserts on the way, by their number and their bytes. Waiting inserts enter in the order in which they
 * asked.
 */
class Window {
  readonly #maxRequests: number;
  readonly #maxBytes: number;
  #requests = 0;
  #bytes = 0;
  #waiting: { readonly sizeBytes: number; readonly enter: () => void }[] = [];

  constructor(maxRequests: number, maxBytes: number) {
    this.#maxRequests = maxRequests;
    this.#maxBytes = maxBytes;
  }

  /** Waits for a place and takes it. A request larger than the whole window is sent alone. */
  async enter(sizeBytes: number): Promise<void> {
    if (this.#waiting.length > 0 || !this.#hasRoom(sizeBytes))
      await new Promise<void>((enter) => this.#waiting.push({ sizeBytes, enter }));
    else this.#take(sizeBytes);
  }

  leave(sizeBytes: number): void {
    this.#requests--;
    this.#bytes -= sizeBytes;
    for (let first = this.#waiting[0]; first && this.#hasRoom(first.sizeBytes); first = this.#waiting[0]) {
      this.#waiting.shift();
      this.#take(first.sizeBytes);
      first.enter();
    }
  }

  #hasRoom(sizeBytes: number): boolean {
    if (this.#requests === 0) return true;
    return this.#requests < this.#maxRequests && this.#bytes + sizeBytes <= this.#maxBytes;
  }

  #take(sizeBytes: number): void {
    this.#requests++;
    this.#bytes += sizeBytes;
  }
}

/** Numbers a session's requests from 1 on, and knows the number up to which all are answered. */
export class Sequences {
  #last = 0;
  #floor = 0;
  readonly #answeredAbove = new Set<number>();

  next(): number {
    return ++this.#last;
  }

  /** All requests up to and including this number are answered. */
  get acknowledged(): number {
    return this.#floor;
  }

  /** Call when the caller has its answer or has given up: the request will not be sent again. */
  answered(sequence: number): void {
    assert(sequence > this.#floor && sequence <= this.#last, "a sequence is answered once");
    this.#answeredAbove.add(sequence);
    while (this.#answeredAbove.delete(this.#floor + 1)) this.#floor++;
  }
}
