import type { PartPiece } from "@ringtide/backup";
import { type Session, sql } from "@ringtide/client";
import { asRingtideError, hasCode, RingtideError, splitSeries } from "@ringtide/common";
import { encodingsFor, isKnownSetting } from "@ringtide/sql";
import { DataType, seriesTypeOf, typeName } from "@ringtide/tsfile";
import { pairsClause } from "../writing/properties.ts";

/** A series from a backup, with its target path. */
export type RestoredSeries = Extract<PartPiece, { readonly kind: "series" }>["series"][number] & {
  readonly path: string;
  readonly isAligned: boolean;
};

/** Creates a series. Rejects with SERIES_EXISTS if it existed, or if a template in the cluster has just created it. */
export async function createSeries(session: Session, series: RestoredSeries): Promise<void> {
  const type = series.widenedFrom;
  // Widening it again lets its former writers continue, and also fits a series that they have recreated.
  if (type === undefined || (await widen(session, series)) !== "missing") return createOrActivate(session, series);
  await createOrActivate(session, { ...series, type }).finally(() => widen(session, series));
}

/** After a refusal, the series is restored like any other of its type. */
async function widen(
  session: Session,
  { path, type, widenedFrom }: RestoredSeries,
): Promise<"widened" | "missing" | "refused"> {
  try {
    const from = widenedFrom === DataType.FLOAT ? " FROM FLOAT" : "";
    await session.execute(`ALTER TIMESERIES ? SET DATA TYPE ${typeName(type)}${from}`, {
      parameters: [sql.path(path)],
    });
    return "widened";
  } catch (error) {
    const { code, spec } = asRingtideError(error);
    if (spec.judges === undefined && code !== "NO_PERMISSION") throw error;
    return code === "PATH_NOT_FOUND" ? "missing" : "refused";
  }
}

async function createOrActivate(session: Session, series: RestoredSeries): Promise<void> {
  try {
    await createAsItWas(session, series);
  } catch (error) {
    if (!hasCode(error, "TEMPLATE_CONFLICT")) throw error;
    await session.execute(sql`CREATE TIMESERIES OF SCHEMA TEMPLATE ON ${sql.path(splitSeries(series.path).device)}`);
    throw new RingtideError("SERIES_EXISTS", `${series.path} exists`, { cause: error });
  }
}

/** Returns the keys of the settings that cannot be restored, because SQL cannot express them. */
export function lostSettings({ settings = new Map() }: RestoredSeries): readonly string[] {
  return Array.from(settings).flatMap(([key, value]) => (isKnownSetting(key, value) ? [] : [key]));
}

/** Creates the series with everything in the backup except its template and its `lostSettings`. */
async function createAsItWas(session: Session, series: RestoredSeries): Promise<void> {
  const { path, isAligned, encoding, compression, alias } = series;
  // Keys are interpolated into the statement, so only known ones are used.
  const settings = Array.from(series.settings ?? []).filter(([key, value]) => isKnownSetting(key, value));
  const type = typeName(seriesTypeOf(series));
  // Earlier releases accepted any encoding for any type.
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
