/* The operator commands, each with its privilege, request schema and response type. */

import * as v from "valibot";
import type { DashboardSave } from "../console-dashboards.ts";
import type { DiskMoveOrder, DisksReport } from "../disks.ts";
import {
  type CreatedExport,
  EXPORT_MODES,
  type ExportDefinition,
  type ExportHistory,
  type ExportPlan,
  type ExportsReport,
  type ToolProgress,
} from "../exports.ts";
import type { JobOrder, JobPlan, JobReport } from "../jobs.ts";
import type { MqttPreview, MqttRuleChange, MqttRulesReport } from "../mqtt-rules.ts";
import type {
  AcknowledgedSync,
  CancelReport,
  Changed,
  ConfigReport,
  ConfirmedTime,
  DoctorReport,
  DrainReport,
  ForceReport,
  ForgottenSync,
  GroupsReport,
  HoldersReport,
  LeaderSitesReport,
  LogsReport,
  LossReport,
  MaintenanceReport,
  MovesReport,
  NamedNode,
  PartitionsReport,
  PendingReport,
  RemovalReport,
  ReplicasReport,
  RotationReport,
  SyncReport,
  VerifyReport,
} from "../operator.ts";
import type { ProtocolsReport } from "../protocols.ts";
import type { QueriesReport } from "../queries.ts";
import type { UsageReport } from "../usage.ts";
import { BOOLEAN, LENIENT_FLAG, mustBe, POSITIVE_INTEGER, parseFields, TEXT, unchecked } from "./parse.ts";

export const MAX_SLOW_QUERIES = 1000;

const NO_FIELDS = v.object({});
const SLOW_QUERIES = v.message(
  v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(MAX_SLOW_QUERIES)),
  mustBe(`an integer from 0 to ${MAX_SLOW_QUERIES}`),
);
const MQTT_SETTINGS = listOf(v.string(), 'words, such as ["time=ts"]');

/** An invalid address matches no member, and the error for that lists the valid ones. */
const NAMED_NODE: v.GenericSchema<unknown, NamedNode> = v.lazy((fields) =>
  "node" in Object(fields)
    ? v.object({ node: POSITIVE_INTEGER })
    : v.object({ host: unchecked<string>(), metaPort: unchecked<number>() }),
);

const NAMED_EXPORT = v.object({
  path: TEXT,
  /** Required if the path has several tasks. */
  destination: v.exactOptional(TEXT),
});

const JOB: v.GenericSchema<unknown, JobOrder> = v.pipe(
  v.object({
    kind: oneOf(["verify", "partial", "full"]),
    group: v.exactOptional(TEXT),
    storageGroup: v.exactOptional(unchecked<string>()),
    node: v.exactOptional(POSITIVE_INTEGER),
    from: v.exactOptional(POSITIVE_INTEGER),
    allowsDamaged: v.exactOptional(BOOLEAN),
    bytesPerSecond: v.exactOptional(POSITIVE_INTEGER),
  }),
  // A job with a `group` ignores `storageGroup`.
  v.check(
    ({ group, storageGroup }) => group !== undefined || v.is(v.optional(TEXT), storageGroup),
    "needs a non-empty string as 'storageGroup'",
  ),
);

export const OPERATOR_COMMANDS = {
  /** Lists the data groups, with their slots, replicas and sizes. */
  groups: command("MONITOR", NO_FIELDS, returns<GroupsReport>()),
  /** Lists the running queries of all nodes, and at most `slow` (default 100) slow ones. */
  queries: command("MONITOR", v.object({ slow: v.exactOptional(SLOW_QUERIES) }), returns<QueriesReport>()),
  /** Counts the devices, series, points and bytes of each storage group. */
  usage: command("MONITOR", NO_FIELDS, returns<UsageReport>()),
  /** Lists the data directories of all nodes, or of one, with their replicas. */
  disks: command("MONITOR", v.object({ node: v.exactOptional(POSITIVE_INTEGER) }), returns<DisksReport>()),
  /** Starts moving a replica to another data directory. Send it to that node. */
  moveDisk: command(
    "MAINTAIN",
    v.object({ group: TEXT, node: POSITIVE_INTEGER, directory: TEXT }),
    returns<DiskMoveOrder>(),
  ),
  /** Lists the groups that are moving to other nodes, and their progress. */
  moves: command("MONITOR", NO_FIELDS, returns<MovesReport>()),
  /** Stops or resumes starting new replica moves. */
  pause: command("MAINTAIN", v.object({ isPaused: BOOLEAN }), returns<Changed>()),
  /** Reverts the moves in progress. No new ones start until moves are resumed. */
  cancel: command("MAINTAIN", NO_FIELDS, returns<CancelReport>()),
  /** Moves a node's replicas away, then removes the node. `isTrial` makes it a dry run. */
  remove: command("MAINTAIN", v.intersect([NAMED_NODE, v.object({ isTrial: LENIENT_FLAG })]), returns<RemovalReport>()),
  /** Cancels a removal in progress. */
  keep: command("MAINTAIN", NAMED_NODE, returns<Changed>()),
  /** Keeps a node from being marked as dead. Without `forMs`, ends that and any probation. */
  maintenance: command(
    "MAINTAIN",
    v.object({ node: POSITIVE_INTEGER, forMs: v.exactOptional(POSITIVE_INTEGER) }),
    returns<MaintenanceReport>(),
  ),
  /** Trusts the clocks, if they show `date` (YYYY-MM-DD). */
  confirmTime: command("MAINTAIN", v.object({ date: TEXT }), returns<ConfirmedTime>()),
  /** Changes the number of replicas of each slot. */
  replicas: command("MAINTAIN", v.object({ replicas: POSITIVE_INTEGER }), returns<ReplicasReport>()),
  /** Lists the sites whose nodes should lead. */
  leaderSites: command("MONITOR", NO_FIELDS, returns<LeaderSitesReport>()),
  /** Names the sites whose nodes should lead; with none, all nodes may. */
  setLeaderSites: command("MAINTAIN", v.object({ sites: listOf(v.string(), "names") }), returns<LeaderSitesReport>()),
  /** Makes a restored retention policy the default, unless the database has chosen one. Returns a list of notes. */
  restoreDefaultPolicy: command("checked by handler", v.object({ path: TEXT }), returns<readonly string[]>()),
  /** Lists the nodes that have the data of a path, or of a storage group. */
  holders: command("MONITOR", v.object({ path: TEXT }), returns<HoldersReport>()),
  /**
   * Locates a device in each time partition. The times are dates or timestamps in the cluster's precision, and default
   * to now.
   */
  partitions: command(
    "MONITOR",
    v.object({ path: TEXT, from: v.exactOptional(TEXT), to: v.exactOptional(TEXT) }),
    returns<PartitionsReport>(),
  ),
  /** Describes the Raft logs of the responding node. */
  logs: command("MONITOR", NO_FIELDS, returns<LogsReport>()),
  /** Makes the responding node transfer all its leaderships, until `undrain` or a restart. */
  drain: command("MAINTAIN", NO_FIELDS, returns<DrainReport>()),
  /** Lets the responding node accept leaderships again. */
  undrain: command("MAINTAIN", NO_FIELDS, returns<DrainReport>()),
  /**
   * Lists the rows of a damaged data file that no replica has. With a `lossId`, the cluster accepts the loss and
   * continues without them. `losesOthers` proceeds even if another node may have the rows. Repeat the command until
   * `isDone` is true.
   */
  acceptLoss: command(
    "MAINTAIN",
    v.object({ file: TEXT, lossId: v.exactOptional(TEXT), losesOthers: BOOLEAN }),
    returns<LossReport>(),
  ),
  /** Makes a node the preferred leader of a data group, or transfers the meta group's leadership to it. */
  lead: command("MAINTAIN", v.object({ group: TEXT, node: POSITIVE_INTEGER }), returns<Changed>()),
  /** Lets groups without a majority continue with their surviving replicas. `isTrial` makes it a dry run. */
  forceQuorum: command(
    "MAINTAIN",
    v.object({
      isTrial: v.fallback(v.boolean(), true),
      /** The nodes to fence. Default: the silent members of those groups. */
      lost: v.exactOptional(listOf(POSITIVE_INTEGER, "node ids")),
      /** Recreates groups without a surviving replica, empty. */
      acceptsLoss: LENIENT_FLAG,
    }),
    returns<ForceReport>(),
  ),
  /** Starts to replace the cluster secret. `ownerKey` is that of the responding node's data directory. */
  rotateSecret: command("checked by handler", v.object({ ownerKey: TEXT }), returns<Changed>()),
  /** Reports the progress of a rotation of the cluster secret. */
  rotation: command("MONITOR", NO_FIELDS, returns<RotationReport>()),
  /** Lists the configuration of the responding node. */
  config: command("MONITOR", NO_FIELDS, returns<ConfigReport>()),
  /** Lists this cluster's sync targets, and the clusters that sync to it. */
  sync: command("MONITOR", NO_FIELDS, returns<SyncReport>()),
  /** Pauses or resumes a sync target. */
  pauseSync: command("MAINTAIN", v.object({ name: TEXT, isPaused: BOOLEAN }), returns<Changed>()),
  /** Clears the reported losses of a sync target. `name` may also be its `id`. */
  acknowledgeSync: command("MAINTAIN", v.object({ name: TEXT }), returns<AcknowledgedSync>()),
  /** Removes a sync target or a source cluster. `name` may also be its `id`. */
  forgetSync: command("MAINTAIN", v.object({ name: TEXT }), returns<ForgottenSync>()),
  /** Lists the cluster's problems, with advice. */
  doctor: command("MONITOR", NO_FIELDS, returns<DoctorReport>()),
  /** Lists what keeps the cluster from being fully replicated and at rest. */
  pending: command("MONITOR", NO_FIELDS, returns<PendingReport>()),
  /** Lists what the HTTP and MQTT protocols have written, rejected and adjusted. */
  protocols: command("MONITOR", NO_FIELDS, returns<ProtocolsReport>()),
  /**
   * Checks whether the replicas agree. `storageGroup` restricts the check to the groups with devices in it.
   * `isAdvanced` compares their entire contents at one log index.
   */
  verify: command(
    "MONITOR",
    v.object({ storageGroup: v.exactOptional(TEXT), isAdvanced: LENIENT_FLAG }),
    returns<VerifyReport>(),
  ),
  /** Estimates a job without starting it. */
  planJob: command("MAINTAIN", JOB, returns<JobPlan>()),
  /** Starts a job that verifies or repairs replicas. It continues after the caller disconnects. */
  beginJob: command("MAINTAIN", JOB, returns<JobReport>()),
  /** Reports the progress of the last job. */
  job: command("MONITOR", NO_FIELDS, returns<JobReport>()),
  /** Stops the running job. */
  stopJob: command("MAINTAIN", NO_FIELDS, returns<JobReport>()),
  /** Saves a dashboard of the console, without checking its statements. Returns its `revision`. */
  saveDashboard: command("MAINTAIN", unchecked<DashboardSave>(), returns<{ readonly revision: number }>()),

  /** Lists the MQTT rules. */
  mqttRules: command("MONITOR", NO_FIELDS, returns<MqttRulesReport>()),
  /** Adds an MQTT rule, or replaces the one with the same topic filter. */
  setMqttRule: command(
    "MAINTAIN",
    v.object({ topics: TEXT, settings: v.optional(MQTT_SETTINGS, []) }),
    returns<MqttRuleChange>(),
  ),
  /** Deletes the rule with this topic filter. */
  deleteMqttRule: command("MAINTAIN", v.object({ topics: TEXT }), returns<MqttRuleChange>()),
  /** Reads an MQTT message without writing it. `settings` take the place of the stored rules. */
  testMqtt: command(
    "MONITOR",
    v.object({ topic: TEXT, payload: v.string("must be a string"), settings: v.exactOptional(MQTT_SETTINGS) }),
    returns<MqttPreview>(),
  ),

  /** Creates an export task. `from` is a timestamp or a date, and `destination` is a complete URL. */
  createExport: command(
    "EXPORT on path",
    v.object({
      path: TEXT,
      mode: oneOf(EXPORT_MODES),
      from: v.exactOptional(TEXT),
      destination: TEXT,
      isArchive: LENIENT_FLAG,
    }),
    returns<CreatedExport>(),
  ),
  /**
   * Ends an export task and keeps its tables. `refusal` is the reason if the SyncTool rejected it. For `isPaused`, see
   * `DeletedExport`.
   */
  deleteExport: command(
    "EXPORT on path",
    v.object({ ...NAMED_EXPORT.entries, refusal: v.exactOptional(TEXT), isPaused: LENIENT_FLAG }),
    returns<ExportDefinition>(),
  ),
  /** Resumes failed subtasks, and clears the reported losses. */
  retryExport: command("EXPORT on path", NAMED_EXPORT, returns<ExportDefinition>()),
  /** Lists the export tasks that the user may see, and the running programs. */
  exports: command("checked by handler", NO_FIELDS, returns<ExportsReport>()),
  /** Lists the ended export tasks that the user may see. */
  exportHistory: command("checked by handler", NO_FIELDS, returns<ExportHistory>()),
  /** Reports a SyncTool's progress. Collectors then serve callers that present `token`. */
  exportTurn: command(
    "EXPORT on root",
    v.object({ token: TEXT, tool: unchecked<ToolProgress>() }),
    returns<ExportPlan>(),
  ),
  /** Completes an export task of mode FULL. `isEmpty` comes from its `TaskProgress`. */
  finishExport: command(
    "EXPORT on root",
    v.object({ id: POSITIVE_INTEGER, isEmpty: LENIENT_FLAG }),
    returns<Changed>(),
  ),
  /** Replaces the task's `feed` with a new one, so that it reads all rows again. */
  renewExport: command(
    "EXPORT on root",
    v.object({ id: POSITIVE_INTEGER, feed: POSITIVE_INTEGER }),
    returns<Changed>(),
  ),
};

type Commands = typeof OPERATOR_COMMANDS;

export type OperatorCommandName = keyof Commands;
export type OperatorRequest<Name extends OperatorCommandName> = Readonly<ReturnType<Commands[Name]["parse"]>>;
export type OperatorResponse<Name extends OperatorCommandName> = NonNullable<Commands[Name]["response"]>;

/** The operator requests, sent with `operate`. */
export type OperatorCommand = {
  [Name in OperatorCommandName]: { readonly do: Name } & OperatorRequest<Name>;
}[OperatorCommandName];

/** A command from which the compiler infers `Name`, and thus the response type. */
export type NamedCommand<Name extends OperatorCommandName> = OperatorCommand & { readonly do: Name };

/**
 * MONITOR is for commands that only read, and MAINTAIN for those that change the cluster. EXPORT also needs
 * READ_TIMESERIES, on the request's `path` or on `root`.
 */
type RequiredPrivilege = "MONITOR" | "MAINTAIN" | "EXPORT on path" | "EXPORT on root" | "checked by handler";

/** Has a function instead of the schema, so that the client library's declarations need no types from valibot. */
interface Declaration<Request, Response> {
  readonly privilege: RequiredPrivilege;
  readonly parse: (fields: unknown) => Request;
  readonly response: Response | undefined;
}

function command<Request, Response>(
  privilege: RequiredPrivilege,
  request: v.GenericSchema<unknown, Request>,
  response: Response | undefined,
): Declaration<Request, Response> {
  return { privilege, parse: (fields) => parseFields(request, fields), response };
}

/** Carries only a type: responses are not validated. */
function returns<Response>(): Response | undefined {
  return undefined;
}

function listOf<T>(item: v.GenericSchema<unknown, T>, items: string): v.GenericSchema<unknown, readonly T[]> {
  return v.array(item, mustBe(`a list of ${items}`));
}

function oneOf<const T extends string>(options: readonly T[]): v.GenericSchema<unknown, T> {
  return v.picklist(options, mustBe(`one of ${options.join(", ")}`));
}
