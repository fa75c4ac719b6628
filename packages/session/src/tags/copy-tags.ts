import { asRingtideError, counted, forEachConcurrently, RingtideError, splitSeries } from "@ringtide/common";
import { hasDevicePairs } from "@ringtide/engine";
import type { SelectIntoStatement } from "@ringtide/sql";
import type { Guard } from "../access/guard.ts";
import type { Need } from "../access/needs.ts";
import { pathsOf } from "../into/paths.ts";
import type { SelectInto } from "../into/select-into.ts";
import type { Target } from "../into/targets.ts";
import type { StatementResult } from "../requests.ts";
import type { SeriesChange, TagChanges, TagEditor, TagRequest } from "./tag-changes.ts";

const BATCH_TARGETS = 1000;
const CONCURRENT_LISTINGS = 8;

interface CopyContext extends TagRequest {
  readonly guard: Guard;
  readonly into: SelectInto;
  readonly tags: TagChanges;
}

/** Executes SELECT INTO … WITH TAGS: copies the points, and then the tags and attributes. */
export async function copyWithTags(statement: SelectIntoStatement, context: CopyContext): Promise<StatementResult> {
  const { session, request, now, guard, into, tags } = context;
  const { writes } = pathsOf(statement, session.dialect);
  const needs = writes.map((nodes): Need => ({ privilege: "ALTER_TIMESERIES", path: nodes.join(".") }));
  await guard.require(session.principal, needs, request.sql);
  return await into.answer(session, statement, request, now, async (targets) => {
    try {
      return await tags.run(context, needs, (editor) => copyTags(targets, editor, context));
    } catch (cause) {
      const { code, message, details, spec } = asRingtideError(cause);
      // Clients assume that a retryable error had no effect.
      throw new RingtideError(
        spec.retryable ? "OUTCOME_UNKNOWN" : code,
        `the points were copied, but not all tags: ${message}`,
        { details, cause },
      );
    }
  });
}

/** Returns the notes for the result. They say what would be lost if the sources were deleted now. */
async function copyTags(
  targets: Iterable<Target>,
  editor: TagEditor,
  { guard, session }: CopyContext,
): Promise<readonly string[]> {
  const mayRead = (path: string): boolean =>
    guard.rights.missing(session.principal.name, [{ privilege: "READ_TIMESERIES", path }]) === undefined;
  let aliases = 0;
  let empty = 0;
  let hasDeviceTags = false;
  for (const batch of batchesOf(targets)) {
    const bySource = Map.groupBy(batch, sourceOf);
    const devices = new Set(bySource.keys().map((path) => splitSeries(path).device));
    const changes: SeriesChange[] = [];
    await forEachConcurrently(devices, CONCURRENT_LISTINGS, async (device) => {
      for await (const listed of editor.list(`${device}.*!`))
        for (const { path, alias, tags, attributes, settings } of listed) {
          const names = alias !== undefined && mayRead(device) ? [path, `${device}.${alias}`] : [path];
          const copies = names.flatMap((name) => bySource.get(name) ?? []);
          if (copies.length === 0 || !mayRead(path)) continue;
          if (alias !== undefined) aliases++;
          hasDeviceTags ||= hasDevicePairs({ settings });
          for (const target of copies)
            if (target.written === 0) empty++;
            else if (tags.size + attributes.size > 0)
              changes.push({
                path: `${target.device}.${target.measurement}`,
                alteration: { kind: "upsert", tags, attributes },
              });
        }
    });
    await editor.apply(changes);
  }
  const notes = [`copied tags and attributes to ${editor.changed} series`];
  if (empty > 0) notes.push(`${counted(empty, "target")} received no points, and therefore no tags`);
  if (aliases > 0) notes.push(`the aliases of ${aliases} series were not copied: use ALTER TIMESERIES … UPSERT ALIAS`);
  if (hasDeviceTags) notes.push("later series of the target devices do not inherit these tags: use ALTER DEVICE");
  return notes;
}

function sourceOf({ sourceDevice, column }: Target): string {
  return sourceDevice === undefined ? column.series : `${sourceDevice}.${column.series}`;
}

function* batchesOf(targets: Iterable<Target>): Generator<readonly Target[]> {
  const batch: Target[] = [];
  for (const target of targets) {
    if (!target.column.isMissing) batch.push(target);
    if (batch.length === BATCH_TARGETS) yield batch.splice(0);
  }
  yield batch;
}
