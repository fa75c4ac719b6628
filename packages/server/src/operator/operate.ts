import { duePlacements, forceQuorum, type RunningCluster } from "@ringtide/cluster";
import { RingtideError } from "@ringtide/common";
import type { Changed, ReplicasReport } from "@ringtide/proto";
import type { Principal } from "@ringtide/session";
import { type Fields, fieldsOf, flagOf, numberOf, optionalText, textOf } from "../fields.ts";
import type { Serving } from "../readiness.ts";
import { changeDashboard, dashboardCommand } from "./dashboards.ts";
import { disksReport, moveDisk } from "./disks.ts";
import { examine } from "./doctor.ts";
import { EXPORT_COMMANDS } from "./export-commands.ts";
import { collectFacts } from "./facts.ts";
import { forceOptionsOf } from "./force.ts";
import { groupsReport } from "./groups.ts";
import { holdersReport } from "./holders.ts";
import { beginJob, jobReport, planJob, stopJob } from "./jobs.ts";
import { leaderSitesReport, setLeaderSites } from "./leader-sites.ts";
import { drain, lead } from "./leading.ts";
import { logsReport } from "./logs.ts";
import { acceptLoss } from "./losses.ts";
import { setMaintenance } from "./maintenance.ts";
import { cancelMoves, movesReport, msOf, plannedMove } from "./moves.ts";
import { deleteMqttRule, mqttRulesReport, setMqttRule, testMqtt } from "./mqtt-rules.ts";
import { partitionsReport } from "./partitions.ts";
import { pendingReport } from "./pending.ts";
import { protocolsReport } from "./protocols.ts";
import { queriesReport } from "./queries.ts";
import { removeNode } from "./removal.ts";
import { configReport } from "./settings.ts";
import { acknowledgeLosses, forgetSync, pauseCopy, syncReport } from "./sync.ts";
import { confirmTime } from "./time.ts";
import { usageReport } from "./usage.ts";
import { verifyReport } from "./verify.ts";

type Answer = (serving: Serving, fields: Fields, principal: Principal) => unknown;

/** Read-only commands, which need MONITOR. */
const QUESTIONS: ReadonlyMap<unknown, Answer> = new Map<string, Answer>([
  ["groups", async ({ cluster }) => groupsReport(await collectFacts(cluster))],
  ["moves", async ({ cluster }) => movesReport(await collectFacts(cluster))],
  [
    "holders",
    async (serving, fields) => holdersReport(serving, await collectFacts(serving.cluster), textOf(fields, "path")),
  ],
  ["partitions", (serving, fields) => partitionsReport(serving, textOf(fields, "path"), rangeOf(fields))],
  ["leaderSites", ({ cluster }) => leaderSitesReport(cluster)],
  ["mqttRules", ({ cluster }) => mqttRulesReport(cluster)],
  ["testMqtt", testMqtt],
  ["logs", ({ cluster }) => logsReport(cluster)],
  ["config", (serving) => configReport(serving)],
  ["sync", async ({ cluster }) => syncReport(await collectFacts(cluster))],
  ["doctor", (serving, _, principal) => examine(serving, principal)],
  ["pending", pendingReport],
  ["queries", (serving, fields) => queriesReport(serving, fields["slow"])],
  ["usage", usageReport],
  [
    "disks",
    ({ cluster }, fields) => disksReport(cluster, fields["node"] === undefined ? undefined : numberOf(fields, "node")),
  ],
  ["protocols", async ({ cluster }) => protocolsReport(await collectFacts(cluster))],
  [
    "verify",
    ({ cluster }, fields) =>
      verifyReport(cluster, {
        storageGroup: optionalText(fields, "storageGroup"),
        isAdvanced: fields["isAdvanced"] === true,
      }),
  ],
  ["job", ({ cluster }) => jobReport(cluster)],
]);

/** Commands that change the cluster, which need MAINTAIN. */
const ORDERS: ReadonlyMap<unknown, Answer> = new Map<string, Answer>([
  ["pause", ({ cluster }, fields) => order(cluster, { kind: "pauseMoves", isPaused: flagOf(fields, "isPaused") })],
  ["cancel", ({ cluster }) => cancelMoves(cluster)],
  ["remove", ({ cluster }, fields) => removeNode(cluster, nodeOf(cluster, fields), fields["isTrial"] === true)],
  ["keep", ({ cluster }, fields) => order(cluster, { kind: "keepNode", node: nodeOf(cluster, fields) })],
  ["maintenance", ({ cluster }, fields) => setMaintenance(cluster, fields)],
  ["confirmTime", ({ cluster }, fields) => confirmTime(cluster, fields)],
  ["replicas", ({ cluster }, fields) => setReplicas(cluster, numberOf(fields, "replicas"))],
  ["drain", ({ cluster }) => drain(cluster, true)],
  ["undrain", ({ cluster }) => drain(cluster, false)],
  ["lead", ({ cluster }, fields) => lead(cluster, textOf(fields, "group"), numberOf(fields, "node"))],
  ["setLeaderSites", ({ cluster }, fields) => setLeaderSites(cluster, fields)],
  ["setMqttRule", ({ cluster }, fields) => setMqttRule(cluster, fields)],
  ["deleteMqttRule", ({ cluster }, fields) => deleteMqttRule(cluster, fields)],
  [
    "saveDashboard",
    ({ cluster }, fields, principal) =>
      changeDashboard(cluster, dashboardCommand("saveDashboard", cluster, fields, principal)),
  ],
  ["moveDisk", ({ cluster }, fields) => moveDisk(cluster, fields)],
  ["pauseSync", ({ cluster }, fields) => pauseCopy(cluster, textOf(fields, "name"), flagOf(fields, "isPaused"))],
  ["acknowledgeSync", ({ cluster }, fields) => acknowledgeLosses(cluster, textOf(fields, "name"))],
  ["forgetSync", ({ cluster }, fields) => forgetSync(cluster, textOf(fields, "name"))],
  ["acceptLoss", ({ cluster }, fields) => acceptLoss(cluster, fields)],
  ["forceQuorum", ({ cluster }, fields) => forceQuorum(cluster, forceOptionsOf(fields))],
  ["planJob", ({ cluster }, fields) => planJob(cluster, fields)],
  ["beginJob", ({ cluster }, fields) => beginJob(cluster, fields)],
  ["stopJob", ({ cluster }) => stopJob(cluster)],
]);

/** Executes a nodetool command. The result is sent as JSON. */
export async function operate(serving: Serving, principal: Principal, json: string): Promise<unknown> {
  const { sessions } = serving;
  const fields = fieldsOf(json, "an operator command");
  const asked = fields["do"];
  const ofExports = EXPORT_COMMANDS.get(asked);
  if (ofExports !== undefined) return ofExports(serving, fields, principal);
  // It needs privileges on its path instead of MAINTAIN.
  if (asked === "restoreDefaultPolicy")
    return sessions.defaultPolicies.copy(principal, textOf(fields, "path"), undefined);
  const question = QUESTIONS.get(asked);
  if (question !== undefined) {
    await sessions.require(principal, [{ privilege: "MONITOR" }], json);
    return question(serving, fields, principal);
  }
  const order = ORDERS.get(asked);
  if (order === undefined) throw new RingtideError("UNSUPPORTED", `unknown operator command '${String(asked)}'`);
  return sessions.order(principal, json, async () => order(serving, fields, principal));
}

type PlanCommand = Parameters<RunningCluster["coordinator"]["writeMeta"]>[1];

async function order(cluster: RunningCluster, command: PlanCommand): Promise<Changed> {
  const { affected } = await cluster.coordinator.writeMeta(undefined, command);
  return { changed: affected > 0 };
}

async function setReplicas(cluster: RunningCluster, replicas: number): Promise<ReplicasReport> {
  const { changed } = await order(cluster, { kind: "setReplicas", replicas });
  const facts = await collectFacts(cluster);
  const due = duePlacements(facts, facts.statuses);
  const moves = due.flatMap(({ group, members }) => plannedMove(facts, group, members));
  const bytes = moves.reduce((sum, move) => sum + move.bytes * move.to.length, 0);
  return { changed, moves, bytes, ms: msOf(facts, moves) };
}

function rangeOf(fields: Fields) {
  return { from: optionalText(fields, "from"), to: optionalText(fields, "to") };
}

/** Resolves the node that a command names, by id (`node`) or by address (`host` and `metaPort`). */
function nodeOf({ members }: RunningCluster, fields: Fields): number {
  if (fields["node"] !== undefined) return numberOf(fields, "node");
  const { host, metaPort } = fields;
  const there = members.filter(({ addresses }) => addresses.host === host && addresses.metaPort === metaPort);
  // A node that is being replaced shares its address with its replacement, and comes first.
  const staying = there.filter(({ isLost, isLeaving }) => !(isLost && isLeaving));
  if (staying.length > 1)
    throw new RingtideError(
      "ADDRESS_IN_USE",
      `nodes ${staying.map(({ id }) => id).join(" and ")} were last seen at ${String(host)}:${String(metaPort)}: use nodetool, and name the node by its id`,
    );
  const [found] = there;
  if (found !== undefined) return found.id;
  const known = members.slice(0, NAMED_NODES).map(({ addresses }) => `${addresses.host}:${addresses.metaPort}`);
  throw new RingtideError(
    "NODE_UNKNOWN",
    `no member of the cluster has the address ${String(host)}:${String(metaPort)}; the members are ${known.join(", ")}${members.length > NAMED_NODES ? " and others" : ""}`,
  );
}

/** The maximum number of nodes that a message lists. */
const NAMED_NODES = 10;
