import { ByteReader, ByteWriter, type RequestId } from "@ringtide/common";
import { type AccessCommand, readAccessCommand } from "./access-command.ts";
import { type BackupNote, readBackupNote } from "./backups.ts";
import { type ContinuousCommand, readContinuousCommand } from "./continuous-command.ts";
import { type DashboardCommand, readDashboardCommand } from "./dashboards.ts";
import { type DeletionCommand, readDeletionCommand } from "./deletions.ts";
import { type ExportCommand, readExportCommand } from "./exports.ts";
import { type FeedCommand, readFeedCommand } from "./feeds.ts";
import { type ModeCommand, readModeCommand } from "./mode.ts";
import { type MqttRuleCommand, readMqttRuleCommand } from "./mqtt-rules.ts";
import type { CommandFields, ReadCommand } from "./part.ts";
import { type PlanCommand, readPlanCommand } from "./plan-command.ts";
import { readSourceCommand, type SourceCommand } from "./sources.ts";
import { readStorageGroupCommand, type StorageGroupCommand } from "./storage-groups.ts";
import { readTemplateCommand, type TemplateCommand } from "./templates.ts";
import { readVersionCommand, type VersionCommand } from "./versions.ts";
import { readWideningNote, type WideningNote } from "./widenings.ts";

export interface CommandsByPart {
  readonly storageGroups: StorageGroupCommand;
  readonly versions: VersionCommand;
  readonly requests: never;
  readonly plan: PlanCommand;
  readonly access: AccessCommand;
  readonly feeds: FeedCommand;
  readonly sources: SourceCommand;
  readonly exports: ExportCommand;
  readonly backups: BackupNote;
  readonly mode: ModeCommand;
  readonly templates: TemplateCommand;
  readonly continuousQueries: ContinuousCommand;
  readonly mqttRules: MqttRuleCommand;
  readonly deletions: DeletionCommand;
  readonly widenings: WideningNote;
  readonly dashboards: DashboardCommand;
}

export type PartName = keyof CommandsByPart;

export type MetaCommand = CommandsByPart[PartName];

const OF_COPIES: ReadonlySet<string> = new Set<(FeedCommand | SourceCommand | ExportCommand)["kind"]>([
  "createFeed",
  "pauseFeed",
  "dropFeed",
  "noteSource",
  "forgetSource",
  "createExport",
  "endExport",
  "retryExport",
  "renewExport",
  "forgetExport",
]);

/** True for the commands of sync and export: feeds, sources and export tasks. */
export function isOfCopies({ kind }: MetaCommand): boolean {
  return OF_COPIES.has(kind);
}

const READERS: { readonly [Part in PartName]: ReadCommand<CommandsByPart[Part]> } = {
  storageGroups: readStorageGroupCommand,
  versions: readVersionCommand,
  requests: () => undefined,
  plan: readPlanCommand,
  access: readAccessCommand,
  feeds: readFeedCommand,
  sources: readSourceCommand,
  exports: readExportCommand,
  backups: readBackupNote,
  mode: readModeCommand,
  templates: readTemplateCommand,
  continuousQueries: readContinuousCommand,
  mqttRules: readMqttRuleCommand,
  deletions: readDeletionCommand,
  widenings: readWideningNote,
  dashboards: readDashboardCommand,
};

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
  const found = readCommand(fields) ?? reader.fail("a command of unknown kind or shape");
  return { request: request.session === 0 ? undefined : request, ...found };
}

function readCommand(fields: CommandFields): PartCommand | undefined {
  for (const part of Object.keys(READERS) as PartName[]) {
    const command = READERS[part](fields);
    if (command !== undefined) return { part, command } as PartCommand;
  }
  return undefined;
}

function readObject(reader: ByteReader): CommandFields {
  const text = reader.text();
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    return reader.fail("not JSON");
  }
  return typeof parsed === "object" && parsed !== null ? { ...parsed } : reader.fail("not a JSON object");
}
