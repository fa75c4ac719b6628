import { asRingtideError, hasWildcard } from "@ringtide/common";
import { distinctNotes, type Note, plainNote } from "@ringtide/query";
import {
  formatTimestamp,
  hasKeyedTargets,
  hasPlaceholder,
  hasPlainSets,
  type SelectIntoStatement,
} from "@ringtide/sql";
import { isFleet, runsByDevice } from "../into/fleet-query.ts";
import type { OnTargets } from "../into/select-into.ts";
import { skippingOtherTypes } from "../into/wildcard-types.ts";
import { WriteNumbers } from "../into/write-numbers.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { StatementRequest } from "../requests.ts";
import type { Session } from "../session.ts";
import { hintsOnStoredQuery } from "../stored-hints.ts";
import { isLasting } from "./assignment.ts";
import type { SqlDefinition } from "./definition.ts";
import { despiteMissingSources, notesOnSeries, type RunParts, statementOver } from "./run.ts";

interface Trial {
  readonly session: Session;
  readonly request: StatementRequest;
  readonly definition: SqlDefinition;
}

/** The query is already created, so the dry run must not delay the response for long. */
const TIMEOUT_MS = 3000;
const POSITIONAL =
  "INTO lists its targets by position, so the query stalls when FROM matches more or fewer devices: use ALIGN BY DEVICE with a target such as root.results.::(a, b)";

/**
 * Dry-runs a new query over one tick, and returns notes on what it matches. Never rejects: sources, targets and
 * privileges can be fixed later, and the query then resumes automatically.
 */
export async function tryQuery(
  options: SessionServiceOptions,
  parts: RunParts,
  { session, request, definition }: Trial,
): Promise<readonly Note[]> {
  const { schedule, grid } = definition;
  const time = (ticks: bigint) => formatTimestamp(ticks, options.precision, session.zone);
  const notes: Note[] = [];
  const { start } = grid.rowsOf(schedule.rangeOf(schedule.first));
  const statement = statementOver(definition, { start, end: start + 1n });
  const asked = { ...request, numbering: undefined, timeoutMs: TIMEOUT_MS, takesHints: false };
  const onTargets: OnTargets = ({ targets: { count, firstPaths }, sourceCount, notesOfQuery, notesOfStatement }) => {
    const paths = firstPaths.join(", ") + (count > firstPaths.length ? ` and ${count - firstPaths.length} more` : "");
    const unit = hasPlainSets(statement.select) ? "tag set" : "group of rows";
    const matched = hasKeyedTargets(statement.select)
      ? `the query writes these series for each ${unit}: ${paths}`
      : `the query now reads ${sourceCount} series and writes ${count}: ${paths}`;
    notes.push(plainNote(count > 0 ? matched : "the query matches no series now, and writes nothing until it does"));
    notes.push(...notesOfStatement.map(plainNote), ...notesOfQuery);
    return () => ({ start, end: start });
  };
  const how = { numbers: new WriteNumbers(0), onTargets, isContinuous: true };
  try {
    const outcome = await despiteMissingSources((keepsMissing) =>
      parts.into.run(session, statement, asked, schedule.first, { ...how, keepsMissing }),
    );
    notes.push(...notesOnSeries(outcome).map(plainNote));
    if (dependsOnDeviceCount(statement)) notes.push(plainNote(POSITIONAL));
    notes.push(...(await hintsOf(options, parts, { session, request: asked, definition })));
  } catch (cause) {
    const error = asRingtideError(cause);
    const effect = isLasting(error) ? "its runs fail until this is corrected" : "its dry run failed";
    notes.push(plainNote(`the query was created, but ${effect}: ${error.message}`));
  }
  return [
    ...distinctNotes(notes),
    plainNote(`its first run is at ${time(schedule.first)}, and its results begin at ${time(start)}`),
  ];
}

/** Reads the ranges of the first run and of the one before it, because the first may have no points yet. */
async function hintsOf(
  { cluster }: SessionServiceOptions,
  { queries, guard }: RunParts,
  { session, request, definition }: Trial,
): Promise<readonly Note[]> {
  const { rules } = session.dialect;
  if (!rules.hasNotes) return [];
  const { schedule, grid } = definition;
  const start = grid.floor(schedule.rangeOf(schedule.upTo(schedule.first - 1n)).start);
  const body = statementOver(definition, { start, end: schedule.rangeOf(schedule.first).end });
  const { select } = body;
  const series = { keepsMissing: true, wildcardTypes: skippingOtherTypes(body, rules).wildcardTypes };
  const mayBeFleet = !select.alignByDevice && runsByDevice(select, rules);
  const watch = guard.watch(session.principal, select);
  const hints: Note[] = [];
  try {
    await queries.use(
      { session, statement: select, series, request, now: cluster.time.nowTicks(), watch },
      async (query) => {
        const read = mayBeFleet && (await isFleet(query, select)) ? { ...select, alignByDevice: true } : select;
        for await (const hint of hintsOnStoredQuery(query, read, request.sql, rules)) hints.push(hint);
      },
    );
  } catch (error) {
    hints.push(plainNote(`the query could not be checked against recent points: ${asRingtideError(error).message}`));
  }
  return hints;
}

/** True if FROM can match a new device, for which INTO has no target. */
function dependsOnDeviceCount({ select, into }: SelectIntoStatement): boolean {
  if (into.form !== "devices" || hasKeyedTargets(select) || select.groupByLevels !== undefined) return false;
  if (!select.from.some(({ text }) => hasWildcard(text))) return false;
  const followsDevice = into.devices.some(({ device }) => device.some(hasPlaceholder));
  if (select.alignByDevice) return !followsDevice;
  const names = into.devices.flatMap(({ measurements }) => measurements);
  return names.length > 1 || !(followsDevice || names.some(hasPlaceholder));
}
