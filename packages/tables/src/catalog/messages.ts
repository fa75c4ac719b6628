/* The messages of a PGlite process. It answers a request like an engine, but its only call is `part`. */
import type { Table } from "../base/tables.ts";
import type { EngineRequest } from "../engine/messages.ts";

/** The first message to the process. */
export interface CatalogOptions {
  /** An archive of an unused data directory. Without one, the process only creates it, which takes longer than a start. */
  readonly template: Uint8Array | undefined;
}

/** Has a template if the process received none. */
export type CatalogStarted = Pick<CatalogOptions, "template">;

export type CatalogRequest = EngineRequest & { readonly user: string; readonly tables: readonly Table[] };
