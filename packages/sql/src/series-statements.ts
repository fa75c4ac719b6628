import type { TypeName } from "./data-types.ts";

/** Keys with their values. No key stands twice. */
export type PairList = readonly (readonly [key: string, value: string])[];

/** What a statement does not say is left out. */
export interface WrittenProperties {
  readonly alias?: string;
  readonly tags?: PairList;
  readonly attributes?: PairList;
}

export interface CreateTimeseriesStatement extends WrittenProperties {
  readonly kind: "createTimeseries";
  readonly path: string;
  readonly type: TypeName;
  /** ENCODING=… and COMPRESSION=… are accepted and kept for SHOW; blocks choose their encoding themselves. */
  readonly encoding: string | undefined;
  readonly compression: string | undefined;
  /** The other properties, such as `LOSS=SDT`. They are kept for SHOW, too. */
  readonly settings?: PairList;
}

export type WrittenAlteration =
  | { readonly kind: "rename"; readonly from: string; readonly to: string }
  | { readonly kind: "drop"; readonly keys: readonly string[] }
  | { readonly kind: "set" | "addTags" | "addAttributes"; readonly pairs: PairList }
  | ({ readonly kind: "upsert" } & WrittenProperties);

export interface AlterTimeseriesStatement {
  readonly kind: "alterTimeseries";
  readonly path: string;
  readonly alteration: WrittenAlteration;
}
