import type { PartPiece } from "@ringtide/backup";
import { type Session, sql } from "@ringtide/client";
import { hasCode, RingtideError, splitSeries } from "@ringtide/common";
import { encodingsFor, isKnownSetting } from "@ringtide/sql";
import { seriesTypeOf, typeName } from "@ringtide/tsfile";
import { pairsClause } from "../writing/properties.ts";

/** A series of a backup, with the path that it gets. */
export type RestoredSeries = Extract<PartPiece, { readonly kind: "series" }>["series"][number] & {
  readonly path: string;
  readonly isAligned: boolean;
};

/** Creates a series. SERIES_EXISTS when it was there, or when a template of the cluster has made it now. */
export async function createSeries(session: Session, series: RestoredSeries): Promise<void> {
  try {
    await createAsItWas(session, series);
  } catch (error) {
    if (!hasCode(error, "TEMPLATE_CONFLICT")) throw error;
    await session.execute(sql`CREATE TIMESERIES OF SCHEMA TEMPLATE ON ${sql.path(splitSeries(series.path).device)}`);
    throw new RingtideError("SERIES_EXISTS", `${series.path} exists`, { cause: error });
  }
}

/** The keys of the settings that a series loses, because no statement can say them. */
export function lostSettings({ settings = new Map() }: RestoredSeries): readonly string[] {
  return Array.from(settings).flatMap(([key, value]) => (isKnownSetting(key, value) ? [] : [key]));
}

/** With all that the backup says of it, but for its template and its `lostSettings`. */
async function createAsItWas(session: Session, series: RestoredSeries): Promise<void> {
  const { path, isAligned, encoding, compression, alias } = series;
  // Only known keys become a part of the statement.
  const settings = Array.from(series.settings ?? []).filter(([key, value]) => isKnownSetting(key, value));
  const type = typeName(seriesTypeOf(series));
  // Earlier releases took any encoding for any type.
  const fitting = encodingsFor(type).includes(encoding) ? encoding : "";
  const words = Object.entries({ DATATYPE: type, ENCODING: fitting, COMPRESSOR: compression });
  const keys = [
    ...words.filter(([, word]) => /^\w+$/.test(word)).map(([key, word]) => `${key}=${word}`),
    ...settings.map(([key]) => `${key} = ?`),
  ];
  const pairs = pairsClause(series);
  const rest = `${alias === undefined ? "" : "(?)"} WITH ${keys.join(", ")} ${pairs.text}`;
  const { device, measurement } = splitSeries(path);
  const names = [...(isAligned ? [device, measurement] : [path]), ...(alias === undefined ? [] : [alias])];
  await session.execute(isAligned ? `CREATE ALIGNED TIMESERIES ?(?${rest})` : `CREATE TIMESERIES ?${rest}`, {
    parameters: [...names.map(sql.path), ...settings.map(([, value]) => value), ...pairs.parameters],
  });
}
