import { duePlacements, forceQuorum, ROOT_USER, type RunningCluster } from "@ringtide/cluster";
import { RingtideError } from "@ringtide/common";
import { previewMessage } from "@ringtide/ingest";
import type {
  Changed,
  NamedNode,
  OperatorCommandName,
  OperatorRequest,
  OperatorResponse,
  ReplicasReport,
} from "@ringtide/proto";
import { OPERATOR_COMMANDS, parseFields, readCommand, TEXT } from "@ringtide/proto/commands";
import type { Principal } from "@ringtide/session";
import * as v from "valibot";
import { needsToExport } from "../exports/rights.ts";
import type { Serving } from "../readiness.ts";
import { changeDashboard, dashboardCommand, versionedSave } from "./dashboards.ts";
import { disksReport, moveDisk } from "./disks.ts";
import { examine } from "./doctor.ts";
import { createExport, deleteExport, retryExport } from "./export-definitions.ts";
import { exportTurn, finishExport, renewExport } from "./export-turns.ts";
import { collectFacts } from "./facts.ts";
import { groupsReport } from "./groups.ts";
import { holdersReport } from "./holders.ts";
import { beginJob, jobReport, planJob, stopJob } from "./jobs.ts";
import { leaderSitesReport, setLeaderSites } from "./leader-sites.ts";
import { drain, lead } from "./leading.ts";
import { logsReport } from "./logs.ts";
import { acceptLoss } from "./losses.ts";
import { setMaintenance } from "./maintenance.ts";
import { cancelMoves, movesReport, msOf, plannedMove } from "./moves.ts";
import { deleteMqttRule, mqttRulesReport, setMqttRule } from "./mqtt-rules.ts";
import { partitionsReport } from "./partitions.ts";
import { pendingReport } from "./pending.ts";
import { protocolsReport } from "./protocols.ts";
import { queriesReport } from "./queries.ts";
import { removeNode } from "./removal.ts";
import { rotationReport } from "./secret.ts";
import { configReport } from "./settings.ts";
import { acknowledgeLosses, forgetSync, pauseCopy, syncReport } from "./sync.ts";
import { confirmTime } from "./time.ts";
import { usageReport } from "./usage.ts";
import { verifyReport } from "./verify.ts";
import { visibleExportHistory, visibleExports } from "./visible-exports.ts";

type Handler<Name extends OperatorCommandName> = (
  serving: Serving,
  request: OperatorRequest<Name>,
  principal: Principal,
) => OperatorResponse<Name> | Promise<OperatorResponse<Name>>;

const HANDLERS: { readonly [Name in OperatorCommandName]: Handler<Name> } = {
  groups: async ({ cluster }) => groupsReport(await collectFacts(cluster)),
  queries: (serving, { slow }) => queriesReport(serving, slow),
  usage: usageReport,
  disks: ({ cluster }, { node }) => disksReport(cluster, node),
  moveDisk: ({ cluster }, request) => moveDisk(cluster, request),
  moves: async ({ cluster }) => movesReport(await collectFacts(cluster)),
  pause: ({ cluster }, { isPaused }) => order(cluster, { kind: "pauseMoves", isPaused }),
  cancel: ({ cluster }) => cancelMoves(cluster),
  remove: ({ cluster }, request) => removeNode(cluster, nodeOf(cluster, request), request.isTrial === true),
  keep: ({ cluster }, request) => order(cluster, { kind: "keepNode", node: nodeOf(cluster, request) }),
  maintenance: ({ cluster }, { node, forMs }) => setMaintenance(cluster, node, forMs),
  confirmTime: ({ cluster }, { date }) => confirmTime(cluster, date),
  replicas: ({ cluster }, { replicas }) => setReplicas(cluster, replicas),
  leaderSites: ({ cluster }) => leaderSitesReport(cluster),
  setLeaderSites: ({ cluster }, { sites }) => setLeaderSites(cluster, sites),
  // It needs privileges on its path instead of MAINTAIN.
  restoreDefaultPolicy: ({ sessions }, { path }, principal) =>
    sessions.defaultPolicies.copy(principal, path, undefined),
  holders: async (serving, { path }) => holdersReport(serving, await collectFacts(serving.cluster), path),
  partitions: (serving, { path, from, to }) => partitionsReport(serving, path, { from, to }),
  logs: ({ cluster }) => logsReport(cluster),
  drain: ({ cluster }) => drain(cluster, true),
  undrain: ({ cluster }) => drain(cluster, false),
  acceptLoss: ({ cluster }, request) => acceptLoss(cluster, request),
  lead: ({ cluster }, { group, node }) => lead(cluster, group, node),
  forceQuorum: ({ cluster }, request) => forceQuorum(cluster, { acceptsLoss: false, ...request }),
  rotateSecret: (serving, { ownerKey }, principal) => rotateSecret(serving, ownerKey, principal),
  rotation: async ({ cluster }) => rotationReport(await collectFacts(cluster)),
  config: configReport,
  sync: async ({ cluster }) => syncReport(await collectFacts(cluster)),
  pauseSync: ({ cluster }, { name, isPaused }) => pauseCopy(cluster, name, isPaused),
  acknowledgeSync: ({ cluster }, { name }) => acknowledgeLosses(cluster, name),
  forgetSync: ({ cluster }, { name }) => forgetSync(cluster, name),
  doctor: (serving, _, principal) => examine(serving, principal),
  pending: pendingReport,
  protocols: async ({ cluster }) => protocolsReport(await collectFacts(cluster)),
  verify: ({ cluster }, { storageGroup, isAdvanced = false }) => verifyReport(cluster, { storageGroup, isAdvanced }),
  planJob: ({ cluster }, request) => planJob(cluster, request),
  beginJob: ({ cluster }, request) => beginJob(cluster, request),
  job: ({ cluster }) => jobReport(cluster),
  stopJob: ({ cluster }) => stopJob(cluster),
  saveDashboard: async ({ cluster }, request, principal) => {
    const command = dashboardCommand("saveDashboard", cluster, request, principal);
    return await changeDashboard(cluster, await versionedSave(cluster, command));
  },

  mqttRules: ({ cluster }) => mqttRulesReport(cluster),
  setMqttRule: ({ cluster }, rule) => setMqttRule(cluster, rule),
  deleteMqttRule: ({ cluster }, { topics }) => deleteMqttRule(cluster, topics),
  testMqtt: (serving, { topic, payload, settings = [] }, principal) =>
    previewMessage(serving, principal, { topic, payload, settings }),

  createExport,
  deleteExport,
  retryExport,
  exports: (serving, _, principal) => visibleExports(serving, principal),
  exportHistory: (serving, _, principal) => visibleExportHistory(serving, principal),
  exportTurn,
  finishExport,
  renewExport,
};

const COMMAND_NAMES = Object.keys(OPERATOR_COMMANDS) as OperatorCommandName[];
const WITH_PATH = v.object({ path: TEXT });

/** Checks the privileges for an operator command, and executes it. The result is sent as JSON. */
export async function operate(serving: Serving, principal: Principal, json: string): Promise<unknown> {
  const { sessions } = serving;
  const { name, fields } = readCommand(json, COMMAND_NAMES, "operator");
  const { privilege, parse } = OPERATOR_COMMANDS[name];
  // The compiler cannot see that the handler and the request belong to the same name.
  const handler = HANDLERS[name] as Handler<OperatorCommandName>;
  const execute = async (): Promise<unknown> => handler(serving, parse(fields), principal);
  switch (privilege) {
    case "MONITOR":
      await sessions.require(principal, [{ privilege }], json);
      return execute();
    case "MAINTAIN":
      return sessions.order(principal, json, execute);
    case "EXPORT on path": {
      // The audit log omits the destination, which may contain a password by mistake.
      const { path } = parseFields(WITH_PATH, fields);
      return sessions.order(principal, JSON.stringify({ do: name, path }), execute, needsToExport(path));
    }
    case "EXPORT on root":
      // A SyncTool reads all tasks' rows. It polls often, so only refusals are audited.
      await sessions.require(principal, needsToExport("root"), "SyncTool");
      return execute();
    case "checked by handler":
      return execute();
  }
}

type PlanCommand = Parameters<RunningCluster["coordinator"]["writeMeta"]>[1];

async function order(cluster: RunningCluster, command: PlanCommand): Promise<Changed> {
  const { affected } = await cluster.coordinator.writeMeta(undefined, command);
  return { changed: affected > 0 };
}

/** Only the owner of a member's data directory can read the new secret, so nobody else may retire the old one. */
function rotateSecret({ cluster, sessions }: Serving, ownerKey: string, principal: Principal): Promise<Changed> {
  sessions.requireOwner({ ...principal, user: ROOT_USER, password: ownerKey });
  return sessions.order(principal, JSON.stringify({ do: "rotateSecret" }), async () => {
    await cluster.rotateSecret();
    return { changed: true };
  });
}

async function setReplicas(cluster: RunningCluster, replicas: number): Promise<ReplicasReport> {
  const { changed } = await order(cluster, { kind: "setReplicas", replicas });
  const facts = await collectFacts(cluster);
  const due = duePlacements(facts, facts.statuses);
  const moves = due.flatMap(({ group, members }) => plannedMove(facts, group, members));
  const bytes = moves.reduce((sum, move) => sum + move.bytes * move.to.length, 0);
  return { changed, moves, bytes, ms: msOf(facts, moves) };
}

/** Resolves the node that a command names, by id (`node`) or by address (`host` and `metaPort`). */
function nodeOf({ members }: RunningCluster, named: NamedNode): number {
  if ("node" in named) return named.node;
  const { host, metaPort } = named;
  const there = members.filter(({ addresses }) => addresses.host === host && addresses.metaPort === metaPort);
  // A node that is being replaced shares its address with its replacement, and comes first.
  const staying = there.filter(({ isLost, isLeaving }) => !(isLost && isLeaving));
  if (staying.length > 1)
    throw new RingtideError(
      "ADDRESS_IN_USE",
      `nodes ${staying.map(({ id }) => id).join(" and ")} were last seen at ${host}:${metaPort}: use nodetool, and name the node by its id`,
    );
  const [found] = there;
  if (found !== undefined) return found.id;
  const known = members.slice(0, NAMED_NODES).map(({ addresses }) => `${addresses.host}:${addresses.metaPort}`);
  throw new RingtideError(
    "NODE_UNKNOWN",
    `no member of the cluster has the address ${host}:${metaPort}; the members are ${known.join(", ")}${members.length > NAMED_NODES ? " and others" : ""}`,
  );
}

/** The maximum number of nodes that a message lists. */
const NAMED_NODES = 10;
