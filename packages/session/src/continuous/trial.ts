import { asRingtideError, hasWildcard } from "@ringtide/common";
import {
  formatTimestamp,
  hasKeyedTargets,
  hasPlaceholder,
  hasPlainSets,
  type SelectIntoStatement,
} from "@ringtide/sql";
import type { OnTargets } from "../into/select-into.ts";
import { WriteNumbers } from "../into/write-numbers.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { StatementRequest } from "../requests.ts";
import type { Session } from "../session.ts";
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
  { precision }: SessionServiceOptions,
  { into }: RunParts,
  { session, request, definition }: Trial,
): Promise<readonly string[]> {
  const { schedule, grid } = definition;
  const time = (ticks: bigint) => formatTimestamp(ticks, precision, session.zone);
  const notes: string[] = [];
  const { start } = grid.rowsOf(schedule.rangeOf(schedule.first));
  const statement = statementOver(definition, { start, end: start + 1n });
  const asked = { ...request, numbering: undefined, timeoutMs: TIMEOUT_MS };
  const onTargets: OnTargets = ({ targets: { count, firstPaths }, sourceCount, notesOfQuery, notesOfStatement }) => {
    const paths = firstPaths.join(", ") + (count > firstPaths.length ? ` and ${count - firstPaths.length} more` : "");
    const unit = hasPlainSets(statement.select) ? "tag set" : "group of rows";
    const matched = hasKeyedTargets(statement.select)
      ? `the query writes these series for each ${unit}: ${paths}`
      : `the query now reads ${sourceCount} series and writes ${count}: ${paths}`;
    notes.push(count > 0 ? matched : "the query matches no series now, and writes nothing until it does");
    notes.push(...notesOfStatement, ...notesOfQuery);
    return () => ({ start, end: start });
  };
  const how = { numbers: new WriteNumbers(0), onTargets, isContinuous: true };
  try {
    const outcome = await despiteMissingSources(statement, (one) => into.run(session, one, asked, schedule.first, how));
    notes.push(...notesOnSeries(outcome));
    if (dependsOnDeviceCount(statement)) notes.push(POSITIONAL);
  } catch (cause) {
    const error = asRingtideError(cause);
    const effect = isLasting(error) ? "its runs fail until this is corrected" : "its dry run failed";
    notes.push(`the query was created, but ${effect}: ${error.message}`);
  }
  return [...new Set(notes), `its first run is at ${time(schedule.first)}, and its results begin at ${time(start)}`];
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
