import type { StatusReport } from "@ringtide/client";
import { parseAddress } from "@ringtide/client";
import { type Clock, Deadline, msText, RingtideError, sleep } from "@ringtide/common";
import { holdingClock } from "@ringtide/common/node";
import { hasOpenedAllPorts } from "../owner-endpoint.ts";
import { statusOf } from "./owner-connection.ts";
import { isNodeRunning, logTail } from "./processes.ts";
import type { LocalNode } from "./state.ts";

const POLL_MS = 100;

/** The startup progress of a node. */
export interface Readiness {
  /** Why the node is not ready, or "" if it is. */
  readonly problem: string;
  /** The groups whose replica on this node has caught up. */
  readonly caughtUp: readonly string[];
}

/**
 * Waits until the nodes serve and every group has a leader, except for groups without a running majority. If a node
 * exits, fails immediately with the end of its log.
 *
 * The nodes in `started` must also have opened all their ports. Nodes that were already running are exempt, because an older
 * release may not write the endpoint file.
 */
export async function waitReady(
  nodes: readonly LocalNode[],
  cluster: readonly LocalNode[],
  maxWaitMs: number,
  started: readonly LocalNode[] = nodes,
): Promise<void> {
  for (const node of nodes) {
    const { number, logFile, dataDirectory } = node;
    const isStarting = started.some((one) => one.number === number);
    const problem = await waitWhileCatchingUp(holdingClock, maxWaitMs, async () => {
      if (!isNodeRunning(node))
        throw new RingtideError("INTERNAL", `node ${number} exited; last lines of ${logFile}:\n${logTail(logFile)}`);
      const readiness = await readinessOf(node, cluster);
      const lacksPorts = isStarting && readiness.problem === "" && !hasOpenedAllPorts(dataDirectory);
      return lacksPorts ? { ...readiness, problem: "it has not opened all its ports" } : readiness;
    });
    if (problem !== "")
      throw new RingtideError(
        "NOT_FORMED",
        `node ${number} is not ready after ${msText(maxWaitMs)} without progress: ${problem}; see ${logFile}`,
      );
  }
}

/**
 * Polls until a node is ready, or until no further replica has caught up for `maxWaitMs`, and returns its last problem.
 * A node receives snapshots one at a time, so the total wait grows with the number of its groups.
 */
export async function waitWhileCatchingUp(
  clock: Clock,
  maxWaitMs: number,
  look: () => Promise<Readiness>,
): Promise<string> {
  const seen = new Set<string>();
  let deadline = new Deadline(clock, maxWaitMs);
  for (;;) {
    const { problem, caughtUp } = await look();
    if (caughtUp.some((group) => !seen.has(group))) deadline = new Deadline(clock, maxWaitMs);
    for (const group of caughtUp) seen.add(group);
    if (problem === "" || deadline.isOver) return problem;
    await sleep(clock, POLL_MS);
  }
}

async function readinessOf(node: LocalNode, cluster: readonly LocalNode[]): Promise<Readiness> {
  try {
    const status = await statusOf(node);
    const groups = status.groups.filter((group) => hasMajority(group, status, cluster));
    const caughtUp = groups.filter((group) => hasCaughtUp(group, status.answeredBy)).map(({ group }) => group);
    const without = groups.find((group) => group.leader === 0);
    if (without !== undefined) return { problem: `group ${without.group} has no leader`, caughtUp };
    const behind = groups.find((group) =>
      group.replicas.some((replica) => replica.node === status.answeredBy && replica.serves !== true),
    );
    return { problem: behind === undefined ? "" : `its replica of group ${behind.group} has not caught up`, caughtUp };
  } catch (error) {
    return { problem: error instanceof Error ? error.message : String(error), caughtUp: [] };
  }
}

/** `serves` alone is not enough: a replica that has everything it acknowledged may serve while awaiting a snapshot. */
export function hasCaughtUp({ leader, replicas }: StatusReport["groups"][number], node: number): boolean {
  const { serves = false, lastIndex = 0 } = replicas.find((replica) => replica.node === node) ?? {};
  const firstIndex = replicas.find((replica) => replica.node === leader)?.firstIndex;
  return serves && firstIndex !== undefined && lastIndex + 1 >= firstIndex;
}

/**
 * Whether more than half of the group's voters are running. Checks the processes, because a node that has just started
 * may not respond to the others yet.
 */
function hasMajority(
  { replicas }: StatusReport["groups"][number],
  { nodes }: StatusReport,
  cluster: readonly LocalNode[],
): boolean {
  const ports = new Set(cluster.filter(isNodeRunning).map(({ rpc }) => parseAddress(rpc).port));
  const voters = replicas.filter(({ isLearner }) => isLearner !== true);
  const running = voters.filter((replica) =>
    nodes.some(({ node, clientPort }) => node === replica.node && ports.has(clientPort)),
  );
  return running.length * 2 > voters.length;
}

export async function groupsWithoutMajority(node: LocalNode, cluster: readonly LocalNode[]): Promise<string[]> {
  const status = await statusOf(node);
  return status.groups.filter((group) => !hasMajority(group, status, cluster)).map(({ group }) => group);
}
