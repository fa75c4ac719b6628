import { SECRET_FILE, type Secrets, secretIdOf, secretInUse } from "@ringtide/cluster";
import { utf8Text } from "@ringtide/common";
import { Violation } from "../checks/violation.ts";
import type { SimCluster } from "../sim-cluster.ts";
import type { SimNode } from "../sim-node.ts";

export const SECRET_PATH = `/data/${SECRET_FILE}`;
const IDENTITY_PATH = "/data/identity.json";

function jsonAt({ machine: { disk } }: SimNode, path: string): unknown {
  return disk.tree.find(path) === undefined ? undefined : JSON.parse(utf8Text(disk.content(path)));
}

export function storedSecrets(node: SimNode): Secrets | undefined {
  return jsonAt(node, SECRET_PATH) as Secrets | undefined;
}

/** What `ringtide secret` prints on the node. */
export function printedSecret(node: SimNode): string {
  const secrets = storedSecrets(node);
  return secrets === undefined
    ? (node.configChanges.internalSecret ?? node.config.internalSecret)
    : secretInUse(secrets);
}

/** The nodes that the most advanced meta state lists, also those that are down or have not completed their join. */
export function membersOf(cluster: SimCluster): readonly SimNode[] {
  const states = cluster.nodes.flatMap(({ node }) => (node === undefined ? [] : [node.cluster.metaState.plan.nodes]));
  // A state that is behind may still list a removed node.
  const isListed = (uuid: string | undefined): boolean =>
    states.length > 0 && states.every((nodes) => nodes.some((each) => each.uuid === uuid && each.isLeaving !== true));
  return cluster.nodes.filter((node) =>
    isListed((jsonAt(node, IDENTITY_PATH) as { readonly nodeUuid?: string } | undefined)?.nodeUuid),
  );
}

function acceptsCalls(secrets: Secrets, { callingId }: Secrets): boolean {
  if (callingId === undefined) return secrets.isOpen;
  return secrets.accepted.some(({ value }) => secretIdOf(value) === callingId);
}

/** The nodes that have missed their removal, and cannot be told because a member has retired their secret. */
export function strandedNodes(cluster: SimCluster): readonly SimNode[] {
  const members = membersOf(cluster);
  const ofMembers = members.flatMap((member) => storedSecrets(member) ?? []);
  return cluster.nodes.filter((node) => {
    const own = storedSecrets(node);
    return own !== undefined && !members.includes(node) && ofMembers.some((secrets) => !acceptsCalls(secrets, own));
  });
}

/** Returns a violation unless every member, as it would start from its disk now, accepts the calls of every other. */
export function lockedOutMember(cluster: SimCluster): Violation | undefined {
  const members = membersOf(cluster).map((node) => ({ name: node.name, secrets: storedSecrets(node) }));
  for (const caller of members)
    for (const { name, secrets } of members) {
      if (secrets === undefined || caller.secrets === undefined) continue;
      if (!acceptsCalls(secrets, caller.secrets))
        return new Violation(
          "no member is locked out",
          `${caller.name} calls with ${caller.secrets.callingId ?? "the old protocol"}, which ${name} does not accept`,
        );
    }
  return undefined;
}
