import type { DataFile } from "../files/data-file.ts";

/** What a scan of many devices needs from a data file. A task in a worker thread has its own implementation. */
export interface ScannedFile
  extends Pick<
    DataFile,
    | "name"
    | "path"
    | "isDamaged"
    | "failureOf"
    | "readInto"
    | "readCached"
    | "cachedPack"
    | "packOf"
    | "memberIn"
    | "withRows"
    | "withCachedRows"
  > {
  readonly record: { readonly index: number };
}
