/* Statements that read, write and delete rows. */

import { PathPattern } from "@ringtide/common";
import { plainNote, timeRangesOf } from "@ringtide/query";
import { type DeletionStatement, fixTime } from "@ringtide/sql";
import { MIN_TIME } from "@ringtide/tsfile";
import { needsToCopy, needsToDelete, needsToQuery, on, type StatementOf } from "../access/needs.ts";
import { notesOnExpiredRows, notesOnKeptRows, notesOnPurge } from "../copy-notes.ts";
import { withCountedPoints } from "../row-deletions/counted-points.ts";
import { deleteRows, explainRows, isRowDeletion } from "../row-deletions/row-deletions.ts";
import { copyWithTags } from "../tags/copy-tags.ts";
import { withReach } from "../tags/tag-deletions.ts";
import { patternsOf, writtenRows } from "../writes.ts";
import {
  command,
  type Entries,
  type Execution,
  fromMeta,
  noPrivilege,
  numbered,
  privilege,
  query,
  read,
  requestOf,
  shown,
  undoable,
} from "./entry.ts";

/** The notes on exported tables that the deletion itself would return. */
function previewOnExports(deletion: DeletionStatement, { cluster, now }: Execution): readonly string[] {
  const patterns = deletion.paths.map(({ text }) => new PathPattern(text));
  if (deletion.kind !== "deleteData") return notesOnKeptRows(cluster, patterns);
  const { rowCondition, from } = deletion;
  if (rowCondition === undefined)
    return notesOnExpiredRows(cluster, patterns, from === undefined ? MIN_TIME : fixTime(from, now));
  const [first] = timeRangesOf(rowCondition, now) ?? [];
  return first === undefined ? [] : notesOnExpiredRows(cluster, patterns, first.from);
}

function notesOnQueries(
  { paths, rowCondition }: StatementOf<"deleteData">,
  { continuous, session, now }: Execution,
): Promise<readonly string[]> {
  const isByTime = rowCondition === undefined || timeRangesOf(rowCondition, now) !== undefined;
  return continuous.notesOnDeletion(session, patternsOf(paths, session.dialect), isByTime);
}

export const DATA_STATEMENTS = {
  select: read(needsToQuery, query),
  explain: read(needsToQuery, query),
  explainDeletion: read<StatementOf<"explainDeletion">>(needsToQuery, async (statement, execution) => {
    const { deletion } = statement;
    const onExports = previewOnExports(deletion, execution);
    const count = () => query(statement, execution);
    const result = await (isRowDeletion(deletion) ? explainRows(deletion, execution, count) : count());
    if (result.kind !== "rows" || onExports.length === 0) return result;
    return { ...result, rows: { ...result.rows, notes: [...(result.rows.notes ?? []), ...onExports.map(plainNote)] } };
  }),
  selectInto: {
    // Targets with placeholders are checked once the query has found its series.
    needs: needsToCopy,
    effect: "write",
    audit: undefined,
    bypassesLimits: true,
    checksReadOnly: true,
    execute: (statement, execution) => {
      const { into, session, request, now } = execution;
      return statement.copiesTags ? copyWithTags(statement, execution) : into.answer(session, statement, request, now);
    },
  },
  insert: {
    needs: ({ device, measurements }) =>
      on(
        "INSERT_TIMESERIES",
        measurements.map((name) => `${device}.${name}`),
      ),
    effect: "write",
    audit: undefined,
    execute: command((statement, execution) => {
      const { session, writes, now, guard } = execution;
      const rows = writtenRows(statement, now);
      const aliasesCount = guard.rights.aliasesCount(session.principal.name, "INSERT_TIMESERIES", [statement]);
      const how = { isAligned: statement.isAligned === true, aliasesCount };
      if (session.dialect.writes.takesParts) return writes.insertWhatFits(session, rows, how);
      return writes.insert(requestOf(execution), rows, how);
    }),
  },
  deleteData: {
    needs: needsToDelete,
    effect: "write",
    audit: "deletes",
    execute: undoable(async (statement, deleter, execution) => {
      const { writes, session, now } = execution;
      const changed = await withReach(statement, execution, (reach) =>
        isRowDeletion(statement)
          ? deleteRows({ ...statement, ...reach }, deleter, execution)
          : withCountedPoints(statement, execution, () =>
              writes.deleteData(deleter, { ...statement, ...reach }, now, session.dialect),
            ),
      );
      if (changed.affected === 0) return changed;
      const notes = await notesOnQueries(statement, execution);
      return { ...changed, notes: [...(changed.notes ?? []), ...notes.map(plainNote)] };
    }),
  },
  // Without MONITOR, users see their own deletions.
  showDeletions: read(noPrivilege, (_, execution) => fromMeta(execution, () => execution.undo.show(execution))),
  undoDeletion: {
    // The other privileges depend on the listed deletions; see `needsToUndo`.
    needs: ({ into }) => on("INSERT_TIMESERIES", into === undefined ? [] : [into]),
    effect: "write",
    audit: "order",
    checksReadOnly: true,
    execute: async (statement, execution) =>
      shown(await execution.undo.undo(statement, execution).finally(() => execution.session.noteChange())),
  },
  purgeDeletions: {
    needs: privilege("MAINTAIN"),
    effect: "admin",
    audit: "deletes",
    execute: numbered(async (_, request, execution) => ({
      affected: await execution.undo.purge(request, execution),
      notes: notesOnPurge(execution.cluster).map(plainNote),
    })),
  },
} satisfies Partial<Entries>;
