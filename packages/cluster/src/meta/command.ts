import { ByteReader, ByteWriter, type RequestId } from "@ringtide/common";
import { parseWith } from "@ringtide/common/schema";
import * as v from "valibot";
import { ACCESS_COMMAND } from "./access-command.ts";
import { BACKUP_NOTE } from "./backups.ts";
import { CONTINUOUS_COMMAND } from "./continuous-command.ts";
import { DASHBOARD_COMMAND } from "./dashboards.ts";
import { DELETION_COMMAND } from "./deletions.ts";
import { EXPORT_COMMAND } from "./exports.ts";
import { FEED_COMMAND } from "./feeds.ts";
import { MODE_COMMAND } from "./mode.ts";
import { MQTT_RULE_COMMAND } from "./mqtt-rules.ts";
import { PLAN_COMMAND } from "./plan-command.ts";
import { SOURCE_COMMAND } from "./sources.ts";
import { STORAGE_GROUP_COMMAND } from "./storage-groups.ts";
import { SUBSCRIPTION_COMMAND } from "./subscriptions.ts";
import { TEMPLATE_COMMAND } from "./templates.ts";
import { VERSION_COMMAND } from "./versions.ts";
import { WIDENING_NOTE } from "./widenings.ts";

/** The commands of each part of the meta state. `makeParts` creates the parts. */
export const PARTS = {
  storageGroups: STORAGE_GROUP_COMMAND,
  versions: VERSION_COMMAND,
  requests: v.variant("kind", []),
  plan: PLAN_COMMAND,
  access: ACCESS_COMMAND,
  feeds: FEED_COMMAND,
  sources: SOURCE_COMMAND,
  exports: EXPORT_COMMAND,
  backups: BACKUP_NOTE,
  mode: MODE_COMMAND,
  continuousQueries: CONTINUOUS_COMMAND,
  templates: TEMPLATE_COMMAND,
  mqttRules: MQTT_RULE_COMMAND,
  deletions: DELETION_COMMAND,
  widenings: WIDENING_NOTE,
  dashboards: DASHBOARD_COMMAND,
  subscriptions: SUBSCRIPTION_COMMAND,
} as const;

export type PartName = keyof typeof PARTS;
export type CommandsByPart = { readonly [Part in PartName]: v.InferOutput<(typeof PARTS)[Part]> };
export type MetaCommand = CommandsByPart[PartName];

const PART_OF_KIND = new Map<unknown, PartName>();
for (const part of Object.keys(PARTS) as PartName[])
  for (const { entries } of PARTS[part].options) PART_OF_KIND.set(entries.kind.literal, part);

const FREEING_KINDS: ReadonlySet<MetaCommand["kind"]> = new Set([
  "alterStorageGroup",
  "setTtlOfPath",
  "setTtl",
  "deleteStorageGroups",
  "dropDone",
  "listDeletion",
  "markUndone",
  "markShortage",
  "expireDeletions",
  "purgeDeletions",
  // Feeds keep files and expired points.
  "dropFeed",
  "endExport",
  "forgetExport",
  // Expiry waits for subscriptions.
  "dropSubscription",
  // Read-only mode refuses deletions, and a restored cluster expires nothing before its first day is noted.
  "setMode",
  "noteFirstDay",
  // No node serves a deletion below the minimum version.
  "setClusterVersion",
]);

/**
 * True for the commands that free disk space or that deletions depend on. They may use the reserve of a disk. So may
 * changes of the plan, which add nodes and move replicas away.
 */
export function helpsToFreeSpace(command: MetaCommand): boolean {
  if (command.kind === "changeUndoably") return helpsToFreeSpace(command.command);
  if (command.kind === "setPolicy") return command.expected !== "missing";
  return FREEING_KINDS.has(command.kind) || PART_OF_KIND.get(command.kind) === "plan";
}

/** A command and the part of the state that executes it. */
export type PartCommand<Part extends PartName = PartName> = {
  readonly [Name in Part]: { readonly part: Name; readonly command: CommandsByPart[Name] };
}[Part];

/**
 * Encodes a PHYSICAL_PLAN entry of the meta group: the request id, then the command. Commands are rare and small, so
 * they are JSON.
 */
export function encodeMetaCommand(request: RequestId | undefined, command: MetaCommand): Uint8Array {
  const writer = new ByteWriter();
  writer
    .u53(request?.session ?? 0)
    .u53(request?.sequence ?? 0)
    .u53(request?.acknowledged ?? 0)
    .u8(request?.retry ? 1 : 0);
  return writer.text(JSON.stringify(command)).finish();
}

/** Decodes and validates the output of encodeMetaCommand. Throws FRAME_MALFORMED, PATH_INVALID or DASHBOARD_INVALID. */
export function decodeMetaCommand(payload: Uint8Array): PartCommand & { readonly request: RequestId | undefined } {
  const reader = new ByteReader(payload, "meta command");
  const request = {
    session: reader.u53(),
    sequence: reader.u53(),
    acknowledged: reader.u53(),
    retry: reader.u8() === 1,
  };
  const fields = readObject(reader);
  reader.end();
  const part = PART_OF_KIND.get(fields["kind"]) ?? reader.fail("a command of unknown kind");
  const command = parseWith(PARTS[part], fields, "FRAME_MALFORMED", `the meta command ${fields["kind"]}`);
  return { request: request.session === 0 ? undefined : request, ...({ part, command } as PartCommand) };
}

function readObject(reader: ByteReader): Readonly<Record<string, unknown>> {
  const text = reader.text();
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    return reader.fail("not JSON");
  }
  return typeof parsed === "object" && parsed !== null ? { ...parsed } : reader.fail("not a JSON object");
}
