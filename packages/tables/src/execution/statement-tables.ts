import { setMaxListeners } from "node:events";
import { assert } from "@ringtide/common";
import { SqlError, SqlState } from "../base/errors.ts";
import type { Batch, Scan, TableReference, TableSource } from "../base/tables.ts";
import type { EngineCall, ReplyValues } from "../engine/messages.ts";

type Resolve = (reference: TableReference, signal: AbortSignal) => Promise<TableSource>;

interface Cursor {
  readonly batches: AsyncGenerator<Batch>;
  readonly next: Promise<IteratorResult<Batch>>;
}

/** Answers an engine's calls for the tables and rows of one statement. */
export class StatementTables {
  /** Those not sent yet. Each appears once, even if several scans report it. */
  readonly notices: string[] = [];
  readonly #resolve: Resolve;
  readonly #maxRows: number;
  readonly #sources: TableSource[] = [];
  readonly #cursors = new Map<number, Cursor>();
  readonly #closing = new AbortController();
  readonly #seenNotices = new Set<string>();
  #rows = 0;

  constructor(resolve: Resolve, maxRows: number) {
    this.#resolve = resolve;
    this.#maxRows = maxRows;
    setMaxListeners(0, this.#closing.signal);
  }

  /** A failure throws, so that no engine can mistake it for the end of its table. */
  async answer(call: Exclude<EngineCall, { kind: "part" }>): Promise<ReplyValues[keyof ReplyValues]> {
    this.#closing.signal.throwIfAborted();
    if (call.kind === "resolve") this.#sources[call.table] = await this.#resolve(call.reference, this.#closing.signal);
    const source = this.#sources[call.table];
    assert(source !== undefined, "a table is resolved before it is read");
    if (call.kind === "read") return await this.#read(call.cursor, source, call.scan);
    return call.kind === "explain" ? source.explain(call.scan) : source.table;
  }

  /** Ends the statement's queries in the cluster. */
  close(): void {
    this.#closing.abort();
    for (const { batches } of this.#cursors.values()) batches.return(undefined).catch(() => undefined);
    this.#cursors.clear();
  }

  async #read(id: number, source: TableSource, scan: Scan): Promise<Batch | undefined> {
    const notice = (text: string): void => {
      if (!this.#seenNotices.has(text)) this.notices.push(text);
      this.#seenNotices.add(text);
    };
    const cursor = this.#cursors.get(id) ?? this.#readAhead(id, source.read(scan, this.#closing.signal, notice));
    const next = await cursor.next;
    this.#cursors.delete(id); // A recursive query starts a scan in each step.
    if (next.done === true) return undefined;
    this.#readAhead(id, cursor.batches);
    this.#rows += next.value.rows;
    if (this.#rows > this.#maxRows) {
      const message = `the statement reads more than ${this.#maxRows} rows (--max-scan-rows)`;
      throw new SqlError(SqlState.limitExceeded, message, { hint: "Add a condition on time or on a tag." });
    }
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
