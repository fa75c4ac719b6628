import { bytesText, type Logger, unlessAborted } from "@ringtide/common";
import type { Table } from "../base/tables.ts";
import type { CatalogOptions, CatalogRequest, CatalogStarted } from "../catalog/messages.ts";
import type { EngineOptions, EngineRequest } from "../engine/messages.ts";
import { Child } from "../processes/child.ts";
import { Pool } from "../processes/pool.ts";
import type { Schema } from "../schema/schema.ts";
import { type Results, runRequest } from "./request.ts";
import { StatementTables } from "./statement-tables.ts";

export interface EnginesOptions {
  readonly maxEngines: number;
  readonly engineMemoryBytes: number;
  readonly maxScanRows: number;
  readonly logger: Logger;
}

/** The memory of Node.js and of DuckDB's code, which DuckDB's own limit does not count. */
const ENGINE_OVERHEAD_BYTES = 320 * 2 ** 20;
const CATALOG_MAX_BYTES = 1536 * 2 ** 20;
const IDLE_MS = 5 * 60_000;

/** Runs each statement in a DuckDB process, or in a PGlite process if the former finds that it is about the catalog. */
export class Engines {
  readonly #options: EnginesOptions;
  readonly #engines: Pool;
  readonly #catalogs = new Pool({ maxProcesses: 2, idleMs: IDLE_MS, startDelayMs: 10_000 });
  readonly #catalogStarts = new WeakMap<Child, Promise<void>>();
  #template: Uint8Array | undefined;
  #prepared: Promise<void> = Promise.resolve();

  constructor(options: EnginesOptions) {
    this.#options = options;
    this.#engines = new Pool({ maxProcesses: options.maxEngines, idleMs: IDLE_MS, startDelayMs: 200 });
  }

  async *run(user: string, schema: Schema, request: EngineRequest, signal: AbortSignal): Results {
    const { timeZone } = request.statement.settings;
    const tables = new StatementTables(
      (reference, closing) => schema.resolve(reference, request.statement.settings, closing),
      this.#options.maxScanRows,
    );
    const key = JSON.stringify([user, timeZone]);
    const child = await this.#engines.acquire(key, () => this.#startEngine(user, timeZone), signal);
    const outcome = yield* runRequest(this.#engines, child, request, signal, tables);
    return outcome.kind === "catalog" ? yield* this.#runInCatalog(user, schema, request, signal) : outcome;
  }

  /** Runs initdb in the background, so that the first query on the catalog does not have to. */
  prepareCatalog(): void {
    this.#prepared = this.#createTemplate().catch(() => {
      // The first query on the catalog tries again, and reports the error.
    });
  }

  async #createTemplate(): Promise<void> {
    const child = await this.#catalogs.acquire("", () => this.#startCatalog("template"), new AbortController().signal);
    await this.#catalogStarts.get(child);
    child.kill();
    await child.ended;
  }

  async close(): Promise<void> {
    await Promise.all([this.#engines.close(), this.#catalogs.close()]);
  }

  async *#runInCatalog(user: string, schema: Schema, request: EngineRequest, signal: AbortSignal): Results {
    await unlessAborted(this.#prepared, signal);
    const child = await this.#catalogs.acquire(user, () => this.#startCatalog(user), signal);
    let tables: readonly Table[];
    try {
      // The start continues after a timeout, so that a client with a short one succeeds eventually.
      await unlessAborted(Promise.resolve(this.#catalogStarts.get(child)), signal);
      tables = (await unlessAborted(schema.list(signal), signal)).tables;
    } catch (error) {
      this.#catalogs.release(child);
      throw error;
    }
    return yield* runRequest(this.#catalogs, child, { ...request, tables } satisfies CatalogRequest, signal);
  }

  #startEngine(user: string, timeZone: string): Child {
    const { engineMemoryBytes: memoryBytes, logger } = this.#options;
    const child = new Child({
      name: "engine",
      program: new URL("../engine/main.ts", import.meta.url),
      nodeFlags: [],
      maxBytes: memoryBytes + ENGINE_OVERHEAD_BYTES,
      outOfMemoryMessage: `the statement needs more than ${bytesText(memoryBytes)} of memory (--engine-memory)`,
      logger: logger.child({ user }),
    });
    child.send({ user, timeZone, memoryBytes } satisfies EngineOptions);
    return child;
  }

  #startCatalog(user: string): Child {
    const child = new Child({
      name: "catalog",
      program: new URL("../catalog/main.ts", import.meta.url),
      // Optimizing PostgreSQL's code costs more time and memory than it saves on catalog statements.
      nodeFlags: ["--liftoff-only"],
      maxBytes: CATALOG_MAX_BYTES,
      outOfMemoryMessage: `the statement needs more than the catalog's ${bytesText(CATALOG_MAX_BYTES)} of memory`,
      logger: this.#options.logger.child({ user }),
    });
    const options: CatalogOptions = { user, template: this.#template };
    const started = child.exchange<CatalogStarted>(options).then(({ template }) => {
      this.#template ??= template;
    });
    this.#catalogStarts.set(child, started);
    return child;
  }
}
