import type { DataFile } from "../files/data-file.ts";

/** What a scan of many devices needs from a data file. A task in a worker thread has its own implementation. */
export interface ScannedFile
  extends Pick<
      DataFile,
      | "name"
      | "path"
      | "isDamaged"
      | "minTime"
      | "maxTime"
      | "mayHaveTimes"
      | "failureOf"
      | "readInto"
      | "readCached"
      | "entriesOf"
      | "blocksOf"
      | "cachedPack"
      | "packOf"
      | "withRows"
      | "withCachedRows"
    >,
    Partial<Pick<DataFile, "overlaps" | "memberColumns">> {
  readonly record: { readonly index: number };
}
