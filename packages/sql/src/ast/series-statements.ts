import type { TypeName } from "../catalogue/data-types.ts";

/** Key-value pairs with unique keys. */
export type PairList = readonly (readonly [key: string, value: string])[];

/** The properties that a statement specifies. The others are absent. */
export interface WrittenProperties {
  readonly alias?: string;
  readonly tags?: PairList;
  readonly attributes?: PairList;
}

export interface CreateTimeseriesStatement extends WrittenProperties {
  readonly kind: "createTimeseries";
  readonly path: string;
  readonly type: TypeName;
  /** ENCODING and COMPRESSION are stored only for SHOW. The actual encoding is chosen per block. */
  readonly encoding: string | undefined;
  readonly compression: string | undefined;
  /** Other properties, such as `LOSS=SDT`. They are also stored only for SHOW. */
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

/** A change to many series. It is not atomic, so it has only forms that can safely be repeated. */
export type DeviceAlteration =
  /** WITHOUT TIMESERIES sets `isDeviceOnly`: existing series, and the devices below the path, stay as they are. */
  | ({ readonly kind: "upsert"; readonly isDeviceOnly?: true } & Omit<WrittenProperties, "alias">)
  | { readonly kind: "drop"; readonly of: "tags" | "attributes"; readonly keys: readonly string[] };

export interface AlterDeviceStatement {
  readonly kind: "alterDevice";
  /** A path or pattern, as in SHOW DEVICES. */
  readonly path: string;
  readonly alteration: DeviceAlteration;
}

/** ALTER TIMESERIES … SET DATA TYPE. */
export interface WidenTimeseriesStatement {
  readonly kind: "widenTimeseries";
  /** Undefined for DOUBLE without FROM FLOAT. */
  readonly change: "int32ToInt64" | "floatToDouble" | undefined;
  /** May contain wildcards. */
  readonly path: string;
}
