import { setMaxListeners } from "node:events";
import { assert } from "@ringtide/common";
import { SqlError, SqlState } from "../base/errors.ts";
import type { Batch, Scan, TableReference, TableSource } from "../base/tables.ts";
import type { EngineCall, EngineReply } from "../engine/messages.ts";

type Resolve = (reference: TableReference, signal: AbortSignal) => Promise<TableSource>;

interface Cursor {
  readonly batches: AsyncGenerator<Batch>;
  readonly next: Promise<IteratorResult<Batch>>;
}

/** Answers an engine's calls for the tables and rows of one statement. */
export class StatementTables {
  readonly #resolve: Resolve;
  readonly #maxRows: number;
  readonly #sources = new Map<number, TableSource>();
  readonly #cursors = new Map<number, Cursor>();
  readonly #closing = new AbortController();
  readonly #notices = new Set<string>();
  #noticesTaken = 0;
  #rows = 0;

  constructor(resolve: Resolve, maxRows: number) {
    this.#resolve = resolve;
    this.#maxRows = maxRows;
    setMaxListeners(0, this.#closing.signal);
  }

  /** A failed scan throws, so that no engine can mistake it for the end of its table. */
  async answer(call: Exclude<EngineCall, { kind: "part" }>): Promise<EngineReply> {
    this.#closing.signal.throwIfAborted();
    if (call.kind === "resolve") return await this.#open(call.table, call.reference);
    const source = this.#sources.get(call.table);
    assert(source !== undefined, "a table is resolved before it is read");
    if (call.kind === "explain") return { kind: "reply", value: source.explain(call.scan) };
    return { kind: "reply", value: await this.#read(call.cursor, source, call.scan) };
  }

  /** Returns each notice once, even if several scans report it. */
  takeNotices(): string[] {
    const notices = [...this.#notices].slice(this.#noticesTaken);
    this.#noticesTaken = this.#notices.size;
    return notices;
  }

  /** Ends the statement's queries in the cluster. */
  close(): void {
    this.#closing.abort();
    for (const { batches } of this.#cursors.values()) batches.return(undefined).catch(() => undefined);
    this.#cursors.clear();
  }

  async #open(table: number, reference: TableReference): Promise<EngineReply> {
    try {
      const source = await this.#resolve(reference, this.#closing.signal);
      this.#sources.set(table, source);
      return { kind: "reply", value: source.table };
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
      // The engine knows the position of the table in the statement.
      return { kind: "error", state: error.state, message: error.message, details: error.details };
    }
  }

  async #read(id: number, source: TableSource, scan: Scan): Promise<Batch | undefined> {
    const notice = (text: string): void => void this.#notices.add(text);
    const cursor = this.#cursors.get(id) ?? this.#readAhead(id, source.read(scan, this.#closing.signal, notice));
    const next = await cursor.next;
    if (next.done === true) return undefined;
    this.#rows += next.value.rows;
    if (this.#rows > this.#maxRows) {
      const message = `the statement reads more than ${this.#maxRows} rows (--max-scan-rows)`;
      throw new SqlError(SqlState.limitExceeded, message, { hint: "Add a condition on time or on a tag." });
    }
    this.#readAhead(id, cursor.batches);
    return next.value;
  }

  #readAhead(id: number, batches: AsyncGenerator<Batch>): Cursor {
    const cursor: Cursor = { batches, next: batches.next() };
    // A failure matters only if the engine asks for this batch.
    cursor.next.catch(() => undefined);
    this.#cursors.set(id, cursor);
    return cursor;
  }
}
