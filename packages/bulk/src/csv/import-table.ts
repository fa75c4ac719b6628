import { counted, hasCode, type Precision, ttlFinder } from "@ringtide/common";
import type { ImportCounts, ImportedTable } from "@ringtide/proto";
import type { ImportSession } from "../import-session.ts";
import { expiredRowsNote, ttlsOf } from "../ttls.ts";
import type { Repeats } from "./checks/duplicates.ts";
import { type Contents, ContentsSurvey } from "./contents.ts";
import { createDatabase } from "./influx/database.ts";
import type { WriteParts } from "./ingest/batch.ts";
import { LastPass } from "./ingest/last-pass.ts";
import { addRejects } from "./ingest/rejected-rows.ts";
import { type Place, START } from "./ingest/resume-position.ts";
import { Units } from "./ingest/units.ts";
import { REDO } from "./plan.ts";
import type { PlannedTable, PlanningParts } from "./planned-table.ts";
import type { Prepared } from "./prepare.ts";

/* Imports or previews planned tables. Both run the same passes, so a preview has the notices of the import. */

type PassParts = Pick<PlanningParts, "session" | "signal" | "say" | "passed">;

export interface TableImportParts extends PassParts, WriteParts {
  readonly rejectsPath: string;
  readonly batchFields?: number | undefined;
  /** Called before the first write, and after each batch. */
  readonly reached: (place: Place) => Promise<void>;
}

export interface Preview extends Contents {
  readonly tables: readonly ImportedTable[];
  /** The time zone of dates without an offset, in the first table. */
  readonly zone: string;
}

export async function importTable(planned: PlannedTable, parts: TableImportParts): Promise<ImportedTable> {
  const { session, signal, say, rejectsPath, batchFields, reached } = parts;
  const { table, first } = planned;
  const prepared = await planned.prepared();
  planned.forget();
  const { rows } = prepared;
  const { database } = rows.plan.options;
  const units = new Units(session, signal, false);
  await reached(first);
  if (database !== undefined) await createDatabase(database, session);
  const place = await new LastPass({
    rows,
    first,
    maxWriteBytes: session.cluster.maxWriteBytes,
    batchFields,
    say,
    reached,
    passed: (bytes) => parts.passed(table, bytes, true),
    write: async (batch) => {
      const rejected = await batch.write(parts);
      await units.add(batch);
      return rejected;
    },
    saveRejected: (rejected, sizeBytes) =>
      addRejects(rejectsPath, sizeBytes, rows.rejectedText(rejected, sizeBytes === 0)),
  }).run();
  if (place.expired > 0) say(`${table.path}: ${expiredRowsNote(place.expired)}`);
  return { name: table.path, into: planned.into, ...finish(prepared, place, units, say) };
}

/** Reads the whole tables, and writes nothing. It cannot know which series the cluster would refuse. */
export async function previewTables(all: readonly PlannedTable[], parts: PassParts): Promise<Preview> {
  const { session, signal } = parts;
  const say = (line: string): void => parts.say(line.replace(REDO, "import with"));
  const survey = new ContentsSurvey(session.cluster.precision as Precision, await ttlsIfAllowed(session), Date.now());
  const tables: ImportedTable[] = [];
  for (const planned of all) {
    const { path } = planned.table;
    const prepared = await planned.prepared();
    const units = new Units(session, signal, true);
    const place = await new LastPass({
      rows: prepared.rows,
      first: START,
      maxWriteBytes: session.cluster.maxWriteBytes,
      say,
      passed: planned.checked,
      write: async (batch) => {
        batch.expired = survey.add(batch);
        await units.add(batch);
        return batch.rejected;
      },
    }).run();
    if (place.expired > 0)
      say(`${path}: a TTL would hide ${counted(place.expired, "row")} at once. SHOW ALL TTL lists the TTLs`);
    tables.push({ name: path, into: planned.into, ...finish(prepared, place, units, say) });
  }
  return { ...survey.contents, tables, zone: all[0]?.zone ?? "UTC" };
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
