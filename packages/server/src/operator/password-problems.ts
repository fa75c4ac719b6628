import { isLoopback, listed, type NodeId } from "@ringtide/common";
import type { Problem } from "@ringtide/proto";
import type { Statuses } from "../readiness.ts";
import type { Evidence } from "./facts.ts";

/** The maximum number of clients that a problem names. */
const NAMED_CLIENTS = 20;

/** Finds other machines that have full access without a password, and those that will lose it. */
export function passwordProblems({ isOpen, statuses }: Evidence): readonly Problem[] {
  if (!isOpen) return [];
  return [...withoutPassword(statuses), ...soonRefused(statuses)];
}

/** True if a node listens beyond loopback, and would admit other machines while root has no password. */
export function admitsOtherMachines(statuses: Statuses): boolean {
  return Array.from(statuses.values()).some(
    (status) =>
      status?.settings !== undefined &&
      !isLoopback(status.settings.bindHost) &&
      status.otherMachines?.are !== "refused",
  );
}

function withoutPassword(statuses: Statuses): readonly Problem[] {
  if (!admitsOtherMachines(statuses)) return [];
  return [
    {
      problem: "no-password",
      text: "the cluster is reachable from other machines, and root has its initial password: anyone has full access",
      advice:
        "configure clients with a user name, then set a password: ALTER USER root SET PASSWORD '…' (docs/users.md)",
      commands: ["ALTER USER root SET PASSWORD '<new password>'"],
    },
  ];
}

function soonRefused(statuses: Statuses): readonly Problem[] {
  const clients = new Set<string>();
  const silent: NodeId[] = [];
  let hasUnlisted = false;
  for (const [id, status] of statuses) {
    const others = status?.otherMachines;
    if (others === undefined) silent.push(id);
    if (others?.are !== "admittedUntilUpgrade") continue;
    for (const client of others.clients) clients.add(client);
    hasUnlisted ||= others.hasUnlisted;
  }
  if (clients.size === 0) return [];
  const names = `${listed([...clients].sort(), NAMED_CLIENTS)}${hasUnlisted ? ", and others" : ""}`;
  const gap = silent.length === 0 ? "" : `. Nodes that report no clients yet: ${silent.join(", ")}`;
  return [
    {
      problem: "clients-will-be-refused",
      text: `these clients on other machines have logged in without a password, and will be refused once the upgrade completes: ${names}${gap}`,
      advice: "before that, give them a user and a password, or set needs_password=false on all nodes (CHANGELOG.md)",
      commands: ["ringtide set-root-password"],
    },
  ];
}
