/* The rotation of the cluster secret, and what `doctor` says about the secret. No report contains its value. */

import { isLoopback, type NodeId } from "@ringtide/common";
import type { Problem, Remark, RotationReport } from "@ringtide/proto";
import { nodetool, onHost, startCommand } from "./commands.ts";
import type { ClusterFacts, Evidence } from "./facts.ts";
import { isReachable, nodesText } from "./reports.ts";

export function rotationReport({ nodes, statuses }: Pick<ClusterFacts, "nodes" | "statuses">): RotationReport {
  const changing = Array.from(statuses.values()).flatMap((status) =>
    status?.secret?.step === undefined ? [] : [status.secret],
  );
  const ofLeader = changing.find(({ waitingFor }) => waitingFor !== undefined);
  const waitingFor = nodes
    .filter(({ isLost }) => isLost !== true)
    .map(({ id, addresses }) => ({ node: id, host: addresses.host, isDown: statuses.get(id) === undefined }))
    .filter(({ node, isDown }) => isDown || ofLeader?.waitingFor?.includes(node) === true);
  return { step: (ofLeader ?? changing[0])?.step, waitingFor };
}

export function secretProblems(evidence: Evidence): readonly Problem[] {
  return [...withoutSecret(evidence), ...delayedRotation(evidence), ...weakSecret(evidence)];
}

export function secretRemarks(evidence: Evidence): readonly Remark[] {
  if (unprotectedNodes(evidence).length > 0 || delayedRotation(evidence).length > 0) return [];
  if (isOpen(evidence))
    return [
      {
        remark: "cluster-open",
        text: "the nodes still accept the protocol of 0.6.0, which is encrypted only with tls",
        advice: closingAdvice(evidence),
      },
    ];
  const { step, waitingFor } = rotationReport(evidence);
  if (step === undefined) return [];
  const waiting = waitingFor.length === 0 ? "" : `, and waits for ${nodesText(waitingFor.map(({ node }) => node))}`;
  return [
    {
      remark: "secret-rotating",
      text: `a rotation of the cluster secret is in progress${waiting}`,
      advice: "it normally ends within seconds. New nodes then need the value that secret.sh prints",
    },
  ];
}

function isOpen({ statuses }: Evidence): boolean {
  return Array.from(statuses.values()).some((status) => status?.secret?.isOpen === true);
}

/** Returns the nodes that would take a caller from another machine for a member. */
function unprotectedNodes({ statuses }: Evidence): readonly NodeId[] {
  return Array.from(statuses).flatMap(([id, status]) => {
    // A node of 0.6.0 reports no `secret`.
    if (status?.settings === undefined || status.secret?.isOpen === false) return [];
    const { hasSecret, tls, bindHost } = status.settings;
    return hasSecret || tls === "required" || isLoopback(bindHost) ? [] : [id];
  });
}

function withoutSecret(evidence: Evidence): readonly Problem[] {
  const ids = unprotectedNodes(evidence);
  if (ids.length === 0) return [];
  return [
    {
      problem: "no-secret",
      text: `${nodesText(ids)} can be reached from other machines, and the cluster still accepts the protocol of 0.6.0 without a secret: anyone who can reach the internal ports can act as a node`,
      advice: closingAdvice(evidence),
      commands: [nodetool(evidence, "status")],
    },
  ];
}

/** Names what keeps an upgraded cluster from ending the protocol of 0.6.0. */
function closingAdvice(evidence: Evidence): string {
  const responding = Array.from(evidence.statuses.values()).flatMap((status) => status ?? []);
  const old = responding.filter(({ secret }) => secret === undefined).map(({ node }) => node);
  const holding = responding.filter(({ heldVersion }) => heldVersion !== undefined).map(({ node }) => node);
  const { step, waitingFor } = rotationReport(evidence);
  const down = waitingFor.filter(({ isDown }) => isDown).map(({ node }) => node);
  const actions = [
    ...(old.length > 0 ? [`upgrade ${nodesText(old)}`] : []),
    // Once the steps have begun, a hold has no effect.
    ...(holding.length > 0 && step === undefined ? [`remove hold_upgrade_at on ${nodesText(holding)}`] : []),
    ...(down.length > 0 ? [`start or remove ${nodesText(down)}`] : []),
  ];
  if (actions.length > 0)
    return `${actions.join(", and ")}. The nodes then switch to the cluster secret automatically (CHANGELOG.md)`;
  const waiting = waitingFor.length === 0 ? "" : `, and wait for ${nodesText(waitingFor.map(({ node }) => node))}`;
  return `the nodes are switching to the cluster secret${waiting}. This normally takes seconds`;
}

function delayedRotation(evidence: Evidence): readonly Problem[] {
  const { step, waitingFor } = rotationReport(evidence);
  const down = waitingFor.filter(({ isDown }) => isDown).map(({ node }) => node);
  if (step === undefined || down.length === 0 || isOpen(evidence)) return [];
  return [
    {
      problem: "rotation-delayed",
      text: `the rotation of the cluster secret waits for ${nodesText(down)}, so the old secret may still be valid`,
      advice: `start or remove ${nodesText(down)}. The rotation then continues by itself (docs/security.md)`,
      commands: down.map((node) => startCommand(evidence, node)),
    },
  ];
}

/** Only a secret from 0.6.0 can be weak. It cannot be rotated while the cluster is open. */
function weakSecret(evidence: Evidence): readonly Problem[] {
  const { statuses } = evidence;
  const weak = Array.from(statuses.values()).find((status) => status?.secret?.isWeak === true);
  const isChanging = isOpen(evidence) || rotationReport(evidence).step !== undefined;
  if (weak === undefined || isChanging || !isReachable(statuses)) return [];
  return [
    {
      problem: "weak-secret",
      text: "the cluster secret is short: anyone who guesses it can act as a node",
      advice: "rotate it, which needs no downtime (docs/security.md)",
      commands: [onHost(evidence, weak.node, "sbin/secret.sh --rotate")],
    },
  ];
}
