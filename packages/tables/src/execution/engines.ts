import { bytesText, type Logger, unlessAborted } from "@ringtide/common";
import { CATALOG_NAME } from "../base/names.ts";
import type { Table } from "../base/tables.ts";
import { tokenize } from "../base/tokens.ts";
import type { CatalogOptions, CatalogRequest, CatalogStarted } from "../catalog/messages.ts";
import type { EngineOptions, EngineRequest, RouteRequest } from "../engine/messages.ts";
import { Child } from "../processes/child.ts";
import { Pool } from "../processes/pool.ts";
import type { Schema } from "../schema/schema.ts";
import { ENGINE_OVERHEAD_BYTES, type EngineLimits } from "./memory.ts";
import { type Results, runRequest } from "./request.ts";
import { StatementTables } from "./statement-tables.ts";

export interface EnginesOptions extends EngineLimits {
  readonly maxScanRows: number;
  readonly logger: Logger;
}

const CATALOG_MAX_BYTES = 1536 * 2 ** 20;
const IDLE_MS = 5 * 60_000;
/** The key of the engine that only routes statements, and of the process that runs initdb. Neither receives rows. */
const NO_USER = "";

/** Runs each statement in a DuckDB process, or in a PGlite process if the former finds that it is about the catalog. */
export class Engines {
  readonly #options: EnginesOptions;
  readonly #engines: Pool;
  readonly #catalogs = new Pool({ maxProcesses: 2, idleMs: IDLE_MS, startDelayMs: 10_000, sharesProcesses: true });
  readonly #catalogStarts = new WeakMap<Child, Promise<CatalogStarted>>();
  #template: Promise<Uint8Array> | undefined;

  constructor(options: EnginesOptions) {
    this.#options = options;
    const { maxEngines: maxProcesses, spareEngines: spareProcesses } = options;
    this.#engines = new Pool({ maxProcesses, spareProcesses, idleMs: IDLE_MS, startDelayMs: 200 });
  }

  async *run(user: string, schema: Schema, request: EngineRequest, signal: AbortSignal): Results {
    const { timeZone } = request.statement.settings;
    const tables = new StatementTables(
      (reference, closing) => schema.resolve(reference, request.statement.settings, closing),
      this.#options.maxScanRows,
    );
    const key = JSON.stringify([user, timeZone]);
    // Starting an engine for each user would take longer than the statements with which their tools read the catalog.
    if (!this.#engines.has(key) && mayBeForCatalog(request.statement.sql)) {
      const router = await this.#engines.acquire(NO_USER, () => this.#startEngine(NO_USER, "UTC"), signal);
      const route: RouteRequest = { kind: "route", statement: request.statement };
      const { kind } = yield* runRequest(this.#engines, router, route, signal);
      if (kind === "catalog") return yield* this.#runInCatalog(user, schema, request, signal);
    }
    const child = await this.#engines.acquire(key, () => this.#startEngine(user, timeZone), signal);
    const outcome = yield* runRequest(this.#engines, child, request, signal, tables);
    return outcome.kind === "catalog" ? yield* this.#runInCatalog(user, schema, request, signal) : outcome;
  }

  /** Runs initdb in the background, so that the first query on the catalog does not have to. */
  prepareCatalog(): void {
    this.#sharedTemplate().catch(() => {
      // The first query on the catalog tries again, and reports the error.
    });
  }

  #sharedTemplate(): Promise<Uint8Array> {
    this.#template ??= this.#createTemplate().catch((error: unknown) => {
      this.#template = undefined;
      throw error;
    });
    return this.#template;
  }

  async #createTemplate(): Promise<Uint8Array> {
    const child = await this.#catalogs.acquire(NO_USER, () => this.#startCatalog(), new AbortController().signal);
    const started = await this.#catalogStarts.get(child);
    child.kill();
    await child.ended;
    return started?.template as Uint8Array;
  }

  async close(): Promise<void> {
    await Promise.all([this.#engines.close(), this.#catalogs.close()]);
  }

  async *#runInCatalog(user: string, schema: Schema, request: EngineRequest, signal: AbortSignal): Results {
    const template = await unlessAborted(this.#sharedTemplate(), signal);
    const child = await this.#catalogs.acquire(user, () => this.#startCatalog(template), signal);
    let tables: readonly Table[];
    try {
      // The start continues after a timeout, so that a client with a short one succeeds eventually.
      await unlessAborted(Promise.resolve(this.#catalogStarts.get(child)), signal);
      tables = (await unlessAborted(schema.list(signal), signal)).tables;
    } catch (error) {
      this.#catalogs.release(child);
      throw error;
    }
    return yield* runRequest(this.#catalogs, child, { ...request, user, tables } satisfies CatalogRequest, signal);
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

  #startCatalog(template?: Uint8Array): Child {
    const child = new Child({
      name: "catalog",
      program: new URL("../catalog/main.ts", import.meta.url),
      // Optimizing PostgreSQL's code costs more time and memory than it saves on catalog statements.
      nodeFlags: ["--liftoff-only"],
      maxBytes: CATALOG_MAX_BYTES,
      outOfMemoryMessage: `the statement needs more than the catalog's ${bytesText(CATALOG_MAX_BYTES)} of memory`,
      logger: this.#options.logger,
    });
    this.#catalogStarts.set(child, child.exchange<CatalogStarted>({ template } satisfies CatalogOptions));
    return child;
  }
}

/** A guess that only saves time. An engine decides either way. */
function mayBeForCatalog(sql: string): boolean {
  const names = tokenize(sql).flatMap(({ kind, text }) => (kind === "word" || kind === "name" ? [text] : []));
  return names.some((name) => CATALOG_NAME.test(name)) || !names.some((name) => name === "from" || name === "table");
}
