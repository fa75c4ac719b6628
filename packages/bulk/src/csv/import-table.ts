import { counted, hasCode, type Precision, ttlFinder } from "@ringtide/common";
import type { ImportCounts } from "@ringtide/proto";
import type { ImportSession } from "../import-session.ts";
import { expiredRowsNote, ttlsOf } from "../ttls.ts";
import type { Repeats } from "./checks/duplicates.ts";
import { type Contents, ContentsSurvey } from "./contents.ts";
import type { Table } from "./files/table.ts";
import { createDatabase } from "./influx/database.ts";
import type { WriteParts } from "./ingest/batch.ts";
import { LastPass } from "./ingest/last-pass.ts";
import { addRejects } from "./ingest/rejected-rows.ts";
import { type Place, START } from "./ingest/resume-position.ts";
import { Units } from "./ingest/units.ts";
import { type Defaults, type PlanParts, REDO } from "./plan.ts";
import { type Prepared, prepare } from "./prepare.ts";

/* Imports or previews a table. Both run the same passes, so a preview has the notices of the import. */

export interface PreviewParts {
  readonly session: ImportSession;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
  /** Reports the bytes that the current pass has read. Only the last pass of an import writes. */
  readonly passed: (bytes: number, isWriting: boolean) => void;
  readonly defaults?: Defaults | undefined;
  readonly opened?: PlanParts["opened"];
}

export interface TableImportParts extends PreviewParts, WriteParts {
  readonly rejectsPath: string;
  readonly batchFields?: number | undefined;
  /** Where an interrupted import of this table, with the same options, has stopped. */
  readonly first?: Place | undefined;
  /** Called before the first write, and after each batch. */
  readonly reached: (place: Place) => Promise<void>;
}

export interface Preview extends ImportCounts, Contents {
  /** The time zone of dates without an offset. */
  readonly zone: string;
  /** Undefined if the file has no header, or several. */
  readonly headerLine: number | undefined;
}

export async function importTable(table: Table, parts: TableImportParts): Promise<ImportCounts> {
  const { session, signal, say, rejectsPath, batchFields, first: saved = START, reached } = parts;
  const defaults = saved.hasNullMarks ? { ...parts.defaults, hasNullMarks: saved.hasNullMarks } : parts.defaults;
  const prepared = await prepareTable(table, { ...parts, defaults });
  const first: Place = prepared.hasNullMarks === true ? { ...saved, hasNullMarks: true } : saved;
  const { rows } = prepared;
  const units = new Units(session, signal, false);
  await reached(first);
  if (table.options.database !== undefined) await createDatabase(table.options.database, session);
  const place = await new LastPass({
    rows,
    first,
    maxWriteBytes: session.cluster.maxWriteBytes,
    batchFields,
    say,
    reached,
    passed: (bytes) => parts.passed(bytes, true),
    write: async (batch) => {
      const rejected = await batch.write(parts);
      await units.add(batch);
      return rejected;
    },
    saveRejected: (rejected, sizeBytes) =>
      addRejects(rejectsPath, sizeBytes, rows.rejectedText(rejected, sizeBytes === 0)),
  }).run();
  if (place.expired > 0) say(`${table.path}: ${expiredRowsNote(place.expired)}`);
  return finish(prepared, place, units, say);
}

/** Reads the whole table, and writes nothing. It cannot know which series the cluster would refuse. */
export async function previewTable(table: Table, parts: PreviewParts): Promise<Preview> {
  const { session, signal } = parts;
  const say = (line: string): void => parts.say(line.replace(REDO, "import with"));
  const prepared = await prepareTable(table, { ...parts, say });
  const { rows, headerLine } = prepared;
  const units = new Units(session, signal, true);
  const survey = new ContentsSurvey(rows.precision, await ttlsIfAllowed(session), Date.now());
  const place = await new LastPass({
    rows,
    first: START,
    maxWriteBytes: session.cluster.maxWriteBytes,
    say,
    passed: (bytes) => parts.passed(bytes, false),
    write: async (batch) => {
      batch.expired = survey.add(batch);
      await units.add(batch);
      return batch.rejected;
    },
  }).run();
  if (place.expired > 0)
    say(`${table.path}: a TTL would hide ${counted(place.expired, "row")} at once. SHOW ALL TTL lists the TTLs`);
  const zone = rows.plan.options.zone ?? "UTC";
  return { ...finish(prepared, place, units, say), ...survey.contents, zone, headerLine };
}

async function prepareTable(table: Table, parts: PreviewParts): Promise<Prepared> {
  const { session, signal, say, passed, defaults, opened } = parts;
  const { path, storedAt, options } = table;
  const precision = session.cluster.precision as Precision;
  const checked = (bytes: number): void => passed(bytes, false);
  const prepared = await prepare(path, session, {
    storedAt,
    options,
    defaults,
    opened,
    precision,
    signal,
    say,
    passed: checked,
  });
  for (const column of prepared.skipped) say(`skipped: ${column}`);
  return prepared;
}

async function ttlsIfAllowed(session: ImportSession): Promise<(device: string) => number | undefined> {
  try {
    return ttlFinder(await ttlsOf(session));
  } catch (error) {
    if (hasCode(error, "NO_PERMISSION")) return () => undefined;
    throw error;
  }
}

/** Says the notices, and counts the rows. */
function finish(prepared: Prepared, place: Place, units: Units, say: (line: string) => void): ImportCounts {
  const { rows, repeats, skipped, notices } = prepared;
  for (const notice of [...timeNotices(rows.precision, place, repeats), ...notices(), ...units.notices()])
    say(`${rows.plan.file.path}: ${notice}`);
  const { rejected, empty, expired } = place;
  const stored = Math.max(0, place.rows - rejected - empty - repeats.rows);
  return { stored, expired, repeated: repeats.rows, empty, rejected, isWhole: rejected + skipped.length === 0 };
}

function* timeNotices(precision: Precision, { shortened }: Place, repeats: Repeats): Generator<string> {
  const { rows, conflicts, firstConflict } = repeats;
  if (firstConflict !== undefined)
    yield `${counted(conflicts, "row")} overwrote values of an earlier row with the same timestamp, first in line ${firstConflict.line}`;
  if (rows > conflicts)
    yield `${counted(rows - conflicts, "row")} repeated the timestamp of an earlier row without changing any of its values`;
  if (shortened > 0)
    yield `digits below ${precision}, the cluster's precision, were dropped from ${counted(shortened, "timestamp")}`;
}
