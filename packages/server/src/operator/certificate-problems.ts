import { counted, type NodeId } from "@ringtide/common";
import { shellQuoted } from "@ringtide/common/node";
import type { Problem, Remark } from "@ringtide/proto";
import { type CertificateValidity, certificateState } from "@ringtide/rpc";
import { onHost } from "./commands.ts";
import type { Evidence } from "./facts.ts";

const DAY_MS = 24 * 60 * 60 * 1000;
/**
 * Tools such as cert-manager renew a certificate when a third of its lifetime is left. A short-lived certificate is
 * therefore only a note until this share is left, so that doctor does not fail on a healthy cluster.
 */
const OVERDUE_SHARE = 1 / 4;

interface Finding extends Problem {
  readonly isNote: boolean;
}

export function certificateProblems(evidence: Evidence): readonly Problem[] {
  const own = findingsOf(evidence).flatMap(({ isNote, ...problem }) => (isNote ? [] : [problem]));
  return [...own, ...rejectedCertificates(evidence)];
}

export function certificateRemarks(evidence: Evidence): readonly Remark[] {
  return findingsOf(evidence)
    .filter(({ isNote }) => isNote)
    .map(({ problem, text, advice }) => ({ remark: problem, text, advice }));
}

function findingsOf(evidence: Evidence): readonly Finding[] {
  return Array.from(evidence.statuses).flatMap(([node, status]) =>
    // TLS uses the machine's clock, not the cluster's time.
    (status?.certificates?.chain ?? []).flatMap(
      (certificate) => findingOf(evidence, node, certificate, status?.wallMs ?? evidence.nowMs) ?? [],
    ),
  );
}

function findingOf(
  evidence: Evidence,
  node: NodeId,
  certificate: CertificateValidity,
  nowMs: number,
): Finding | undefined {
  const { kind, subject, file, fromMs, untilMs } = certificate;
  const name = `the ${kind === "node" ? "" : "CA "}certificate of node ${node} (${subject} in ${file})`;
  const renew =
    kind === "node"
      ? "renew the certificate, for example with ringtide certs, and copy the new files over the old ones"
      : "replace the CA certificate on all nodes and clients, and renew the certificates that it signed";
  const advice = `${renew}. The node loads them within 20 s, without a restart (docs/security.md)`;
  const commands = [onHost(evidence, node, `openssl storeutl -noout -text -certs ${shellQuoted(file)}`)];
  switch (certificateState(certificate, nowMs)) {
    case "valid":
      return undefined;
    case "expiring": {
      const days = Math.floor((untilMs - nowMs) / DAY_MS);
      const text = `${name} expires in ${days === 0 ? "less than a day" : counted(days, "day")}, on ${dateText(untilMs)}`;
      const isNote = untilMs - nowMs > (untilMs - fromMs) * OVERDUE_SHARE;
      return { problem: "certificate-expiring", text, advice, commands, isNote };
    }
    case "expired": {
      const text = `${name} expired on ${dateText(untilMs)}, so new TLS connections fail. The node's clock shows ${dateText(nowMs)}`;
      return {
        problem: "certificate-expired",
        text,
        advice: `if that clock is correct, ${advice}`,
        commands,
        isNote: false,
      };
    }
    case "not-yet-valid":
      return {
        problem: "certificate-not-yet-valid",
        text: `${name} is not valid before ${dateText(fromMs)}, so new TLS connections fail. The node's clock shows ${dateText(nowMs)}`,
        advice:
          "correct the node's clock, preferably with NTP. If it is correct, install a certificate that is already valid",
        commands: [onHost(evidence, node, "timedatectl status")],
        isNote: false,
      };
  }
}

/** A node whose certificate is rejected cannot send its status, so the cause comes from the nodes that call it. */
function rejectedCertificates(evidence: Evidence): readonly Problem[] {
  const rejections = Array.from(evidence.statuses).flatMap(([caller, status]) =>
    (status?.certificates?.rejected ?? []).map((rejection) => ({ caller, ...rejection })),
  );
  return evidence.nodes.flatMap(({ id, addresses: { host, metaPort, dataPort } }) => {
    const ports = [metaPort, metaPort + 1, dataPort, dataPort + 1];
    const rejection = rejections.find(({ address }) => address.host === host && ports.includes(address.port));
    if (rejection === undefined) return [];
    return {
      problem: "certificate-rejected",
      text: `node ${id} is running, but node ${rejection.caller} cannot connect to it with TLS: ${rejection.reason}`,
      advice: "correct the certificate or the clock. The nodes reconnect without a restart (docs/security.md)",
      commands: [onHost(evidence, rejection.caller, "timedatectl status")],
    };
  });
}

function dateText(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 16).replace("T", " ")} UTC`;
}
