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
import { TEMPLATE_COMMAND } from "./templates.ts";
import { VERSION_COMMAND } from "./versions.ts";
import { WIDENING_NOTE } from "./widenings.ts";

/**
 * The parts of the meta state, which `makeParts` creates. The leader refuses a part's commands until all nodes support
 * its `feature`, because they would stop the meta group of an older release. `refusal` says what such a release lacks.
 */
export const PARTS = {
  storageGroups: { commands: STORAGE_GROUP_COMMAND },
  versions: { commands: VERSION_COMMAND },
  requests: { commands: v.variant("kind", []) },
  plan: { commands: PLAN_COMMAND, feature: "plan", refusal: "cannot change the members of the cluster" },
  access: { commands: ACCESS_COMMAND },
  feeds: { commands: FEED_COMMAND, feature: "feeds", refusal: "does not support sync or export" },
  sources: { commands: SOURCE_COMMAND, feature: "sources", refusal: "cannot receive rows from other clusters" },
  exports: { commands: EXPORT_COMMAND },
  backups: { commands: BACKUP_NOTE, feature: "backups", refusal: "does not support backups" },
  mode: { commands: MODE_COMMAND, feature: "mode", refusal: "cannot be read-only" },
  continuousQueries: {
    commands: CONTINUOUS_COMMAND,
    feature: "continuousQueries",
    refusal: "does not support continuous queries",
  },
  templates: { commands: TEMPLATE_COMMAND, feature: "templates", refusal: "does not support templates" },
  mqttRules: { commands: MQTT_RULE_COMMAND, feature: "mqttRules", refusal: "does not support MQTT rules" },
  deletions: { commands: DELETION_COMMAND, feature: "deletions", refusal: "cannot undo deletions" },
  widenings: { commands: WIDENING_NOTE },
  dashboards: { commands: DASHBOARD_COMMAND, feature: "dashboards", refusal: "does not support dashboards" },
} as const;

export type PartName = keyof typeof PARTS;
export type CommandsByPart = { readonly [Part in PartName]: v.InferOutput<(typeof PARTS)[Part]["commands"]> };
export type MetaCommand = CommandsByPart[PartName];

const PART_OF_KIND = new Map<unknown, PartName>();
for (const part of Object.keys(PARTS) as PartName[])
  for (const { entries } of PARTS[part].commands.options) PART_OF_KIND.set(entries.kind.literal, part);

/** True for the commands of sync and export: feeds, sources and export tasks. */
export function isOfCopies({ kind }: MetaCommand): boolean {
  const part = PART_OF_KIND.get(kind);
  return part === "feeds" || part === "sources" || part === "exports";
}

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
  // Read-only mode refuses deletions, and a restored cluster expires nothing before its first day is noted.
  "setMode",
  "noteFirstDay",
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
  const command = parseWith(PARTS[part].commands, fields, "FRAME_MALFORMED", `the meta command ${fields["kind"]}`);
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
