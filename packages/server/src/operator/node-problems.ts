import { NEAR_MAX_SERIES, type NodeRecord, type NodeStatus } from "@ringtide/cluster";
import { msText, type NodeId } from "@ringtide/common";
import type { Problem, Remark } from "@ringtide/proto";
import { brokenPairs } from "../health/links.ts";
import { SLOW_SYNC_MS } from "../health/replica-health.ts";
import { nodetool, onHost, startCommand } from "./commands.ts";
import { hasOlderCopy } from "./damage-problems.ts";
import { missingDisk } from "./disk-problems.ts";
import type { Evidence } from "./facts.ts";

type Check = (status: NodeStatus, node: NodeRecord, evidence: Evidence) => Problem | undefined;

export function nodeProblems(evidence: Evidence): readonly Problem[] {
  const { nodes, statuses, starting = [] } = evidence;
  // A node that joined while the statuses were collected has not been asked.
  const ofNodes = nodes
    .filter(({ id, isLost }) => isLost !== true && statuses.has(id) && !starting.includes(id))
    .flatMap((node) => {
      const status = statuses.get(node.id);
      if (status === undefined)
        return hasOlderCopy(node, statuses) ? [] : [missingDisk(node.id, evidence) ?? isDown(node, evidence)];
      return CHECKS.flatMap((check) => check(status, node, evidence) ?? []);
    });
  return [...nodes.flatMap(({ id }) => wrongAddress(id, evidence) ?? []), ...ofNodes];
}

/** Reports a node at whose address other nodes reach someone else. */
function wrongAddress(id: NodeId, evidence: Evidence): Problem | undefined {
  for (const [caller, status] of evidence.statuses) {
    const wrong = status?.wrongAddresses?.find(({ node }) => node === id);
    if (wrong === undefined) continue;
    return {
      problem: "wrong-address",
      text: `${wrong.found} answers at ${wrong.address}, the address of node ${id}, when node ${caller} calls it`,
      advice: `if node ${id} is down, start it at any free address. If it is running, correct its cluster_rpc_ip, or the DNS or hosts entry that node ${caller} uses for it. All members need the same internal_secret`,
      commands: [nodetool(evidence, "status")],
    };
  }
  return undefined;
}

/** Reported in addition to `node-down`, on which scripts rely for as long as a node does not respond. */
export function deadNodeProblems(evidence: Evidence): readonly Problem[] {
  return evidence.notices
    .filter(({ state }) => state === "dead")
    .map(({ node, text }) => ({
      problem: "node-dead",
      text,
      advice: `start the node, and it receives replicas again. If it will not return, add a node where one is needed, and run: nodetool remove ${node}`,
      commands: [nodetool(evidence, "moves"), nodetool(evidence, `remove ${node}`)],
    }));
}

export function noticeRemarks({ notices }: Evidence): readonly Remark[] {
  return notices.flatMap(({ node, state, text }) => {
    if (state === "dead") return [];
    const advice = {
      silent: `if it is down for planned work, run: nodetool maintenance ${node} --for 2h`,
      maintenance: `when the work is done, run: nodetool maintenance ${node} --end`,
      probation: `find out why it keeps failing. Once that is fixed, run: nodetool maintenance ${node} --end`,
    };
    return [{ remark: `node-${state}`, text, advice: advice[state] }];
  });
}

/** A slow network is only a note, because a node in a distant site looks the same. */
export function nodeRemarks({ statuses, starting = [] }: Evidence): readonly Remark[] {
  return Array.from(statuses).flatMap(([id, status]) => {
    if (starting.includes(id))
      return {
        remark: "node-joining",
        text: `node ${id} has been added, and does not respond yet`,
        advice: "it holds no data so far. If this takes more than a few seconds, check its log",
      };
    if (status?.slow?.cause !== "network") return [];
    return {
      remark: "node-slow",
      text: `the network of node ${id} is slow: a round trip takes ${comparisonText(status.slow)}`,
      advice:
        "check the node's network connection for errors and congestion. Other nodes lead its groups meanwhile. If the node is distant by design, set nodetool leader-sites",
    };
  });
}

function comparisonText({ ms, othersMs }: NonNullable<NodeStatus["slow"]>): string {
  return `${msText(ms)}, compared with ${msText(othersMs)} on the other nodes`;
}

function isDown({ id, addresses }: NodeRecord, evidence: Evidence): Problem {
  const text = `node ${id} (${addresses.host}, meta port ${addresses.metaPort}) does not respond`;
  if (brokenPairs(evidence.statuses).some(({ nodes }) => nodes.includes(id)))
    return {
      problem: "node-down",
      text,
      advice: "other nodes still receive its heartbeats, so it is running. Repair its broken link",
      commands: [nodetool(evidence, "status", id)],
    };
  return {
    problem: "node-down",
    text,
    advice: `start it. If it exited unexpectedly, the last line of its log gives the reason. If its first data directory is lost, replace the node, or remove it: nodetool remove ${id}`,
    commands: [startCommand(evidence, id)],
  };
}

const LONG_TURN_MS = 1000;
/** Synchronized clocks are far closer than this, but the nodes' responses may be up to 1 s apart. */
const CLOCK_TOLERANCE_MS = 5000;

const CHECKS: readonly Check[] = [
  ({ series }, { id }, evidence) => {
    if (series === undefined || series.count < series.limit * NEAR_MAX_SERIES) return undefined;
    const { count, limit, mostValues, rejected } = series;
    const held = `node ${id} holds ${count.toLocaleString("en-US")} series, and its max_series is ${limit.toLocaleString("en-US")}`;
    const cause = mostValues === undefined ? "" : `; ${mostValues.text}`;
    const common = {
      advice:
        "make senders put values that keep changing into fields, not into tags or path levels. Then delete the unwanted series with DELETE TIMESERIES, or let them expire with a TTL and EXPIRE_SERIES. If you need them all, raise max_series or add nodes. See docs/series-limit.md",
      commands: [nodetool(evidence, "usage"), "SHOW DATABASES SETTINGS"],
    };
    const tenants =
      rejected?.tenants.map(({ tenant, series }) => `${tenant} (${series.toLocaleString("en-US")} series)`) ?? [];
    const acceptsOthers = rejected?.acceptsOthers === true;
    const largest = tenants.length > 0 ? `, of which the largest is ${tenants[0]}` : "";
    const whose = acceptsOthers ? tenants.join(", ") : `all tenants${largest}`;
    return count < limit || (acceptsOthers && tenants.length === 0)
      ? { problem: "series-near-limit", text: `${held}${cause}`, ...common }
      : { problem: "series-limit", text: `${held}: its groups reject new series of ${whose}${cause}`, ...common };
  },
  ({ oldestPendingSyncMs }, { id }, evidence) => {
    if (oldestPendingSyncMs < SLOW_SYNC_MS) return undefined;
    return {
      problem: "disk-hangs",
      text: `the disk of node ${id} has not finished a write for ${(oldestPendingSyncMs / 1000).toFixed(1)} s`,
      advice:
        "check the disk and other processes that use it. After disk_stall_limit_ms, the node stops leading groups",
      commands: [onHost(evidence, id, "iostat -x 1 5")],
    };
  },
  ({ slow }, { id }, evidence) => {
    if (slow?.cause !== "disk") return undefined;
    return {
      problem: "node-slow",
      text: `the disk of node ${id} is slow: a sync takes ${comparisonText(slow)}`,
      advice: "check the disk and other processes that use it. Other nodes lead its groups until it has recovered",
      commands: [onHost(evidence, id, "iostat -x 1 5")],
    };
  },
  ({ longestTurnMs }, { id }, evidence) => {
    if (longestTurnMs < LONG_TURN_MS) return undefined;
    return {
      problem: "node-busy",
      text: `the event loop of node ${id} stalled for ${(longestTurnMs / 1000).toFixed(1)} s`,
      advice: "give the node more CPU, or run fewer other programs on its machine",
      commands: [onHost(evidence, id, "top"), nodetool(evidence, "queries")],
    };
  },
  ({ wallMs }, { id }, evidence) => {
    const clocks = Array.from(evidence.statuses.values()).flatMap((status) => status?.wallMs ?? []);
    const middle = clocks.sort((a, b) => a - b)[Math.floor(clocks.length / 2)];
    if (wallMs === undefined || middle === undefined || Math.abs(wallMs - middle) < CLOCK_TOLERANCE_MS)
      return undefined;
    const off = `${Math.round(Math.abs(wallMs - middle) / 1000)} s ${wallMs > middle ? "fast" : "slow"}`;
    return {
      problem: "clocks-differ",
      text: `the clock of node ${id} is ${off}`,
      advice:
        "correct the clock, preferably with NTP. Expired points are not deleted while clocks differ by more than a minute",
      commands: [onHost(evidence, id, "timedatectl status")],
    };
  },
  ({ drains }, { id }, evidence) => {
    if (drains !== true) return undefined;
    return {
      problem: "node-drained",
      text: `node ${id} was drained and leads no groups`,
      advice: "when its maintenance is done, run this against that node: nodetool drain --end",
      commands: [nodetool(evidence, "drain --end", id)],
    };
  },
];
