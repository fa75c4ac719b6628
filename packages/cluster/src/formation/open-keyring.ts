/* Decides with which secrets a node starts, and explains why a peer refuses them. */

import { asRingtideError, hasCode, isLoopback, type KeyProblem, RingtideError, utf8Text } from "@ringtide/common";
import { OLDEST_NODE_RELEASE } from "@ringtide/proto";
import type { ClusterOptions } from "../base/options.ts";
import { MIN_CLUSTER_VERSION } from "../base/version.ts";
import { type IdentityFile, membersIn } from "./identity.ts";
import { Keyring, type KeyringStart, noteSecrets, storeSecrets } from "./keyring.ts";
import { readSecrets, SECRET_FILE } from "./secret-file.ts";
import {
  accepts,
  callingWith,
  checkNewSecret,
  closedWith,
  isPlaceholder,
  knows,
  newClusterSecret,
  openWith,
  type Secrets,
  secretInUse,
  withNew,
} from "./secrets.ts";

const SET_CURRENT =
  "set internal_secret or internal_secret_file to the value that 'ringtide secret' prints on a member";
const SET_NEW = "run 'ringtide secret --new' once, and set its output as internal_secret on all nodes";

/** Throws CONFIG_INVALID_VALUE or CONFIG_CONFLICT if the configured secret is missing or unfit. */
export async function openKeyring(options: ClusterOptions, identity: IdentityFile): Promise<Keyring> {
  const isNew = identity.now.formation === undefined;
  if (isNew && options.join !== undefined) return joiningKeyring(options, identity);
  const configured = await configuredSecret(options);
  const start = isNew
    ? { secrets: foundingSecrets(options, configured), state: "known" as const }
    : await memberSecrets(options, identity, configured);
  return new Keyring(options, identity, { ...start, configured });
}

export async function joiningKeyring(options: ClusterOptions, identity: IdentityFile): Promise<Keyring> {
  const configured = await configuredSecret(options);
  return new Keyring(options, identity, { secrets: closedWith(configured), configured, state: "joining" });
}

async function configuredSecret({ internalSecret, internalSecretFile, ports }: ClusterOptions): Promise<string> {
  if (internalSecretFile === undefined) return internalSecret;
  const invalid = (problem: string): RingtideError =>
    new RingtideError("CONFIG_INVALID_VALUE", `internal_secret_file ${internalSecretFile} ${problem}`);
  const bytes = await ports.disk.readFile(internalSecretFile).catch((error: unknown) => {
    throw invalid(`cannot be read: ${asRingtideError(error).message}`);
  });
  const secret = utf8Text(bytes).trim();
  if (!/^[!-~]+$/.test(secret)) throw invalid("must contain one line of ASCII letters, digits and punctuation");
  if (internalSecret !== "" && internalSecret !== secret)
    throw new RingtideError("CONFIG_CONFLICT", "internal_secret and internal_secret_file differ: remove one of them");
  return secret;
}

export function holdsUpgrade({ heldVersion }: Pick<ClusterOptions, "heldVersion">): boolean {
  return heldVersion !== undefined && heldVersion <= MIN_CLUSTER_VERSION;
}

function isAllLoopback({ bindHost, seeds }: ClusterOptions): boolean {
  return isLoopback(bindHost) && seeds.every(({ host }) => isLoopback(host));
}

/** The secrets of a seed that has yet to form its cluster. */
function foundingSecrets(options: ClusterOptions, configured: string): Secrets {
  const { seeds, ports } = options;
  const isLocal = isAllLoopback(options);
  if (configured !== "" && (!isLocal || isPlaceholder(configured))) checkNewSecret(configured);
  if (configured !== "" || isLocal) return holdsUpgrade(options) ? openWith(configured) : closedWith(configured);
  if (holdsUpgrade(options))
    throw missingSecret("a new cluster with hold_upgrade_at that other machines can reach needs a secret", SET_NEW);
  if (seeds.length === 1) return closedWith(newClusterSecret(ports.random));
  // These seeds reach each other with the empty secret, which their leader then replaces.
  if (seeds.every(({ host }) => isLoopback(host))) return closedWith("");
  throw missingSecret("the seeds of a new cluster need a common secret unless they are all on loopback", SET_NEW);
}

async function memberSecrets(
  options: ClusterOptions,
  identity: IdentityFile,
  configured: string,
): Promise<Omit<KeyringStart, "configured">> {
  const { ports, dataDirectory, internalSecret } = options;
  let stored: Secrets | undefined;
  try {
    stored = await readSecrets(ports.disk, dataDirectory);
  } catch (error) {
    if (!hasCode(error, "DISK_CORRUPT")) throw error;
    return afterLoss(options, identity, configured, error.message);
  }
  if (stored === undefined && identity.now.secret !== undefined)
    return afterLoss(options, identity, configured, `${dataDirectory}/${SECRET_FILE} is missing`);
  if (stored !== undefined) await noteSecrets(identity, stored);
  // Only a directory that has run as 0.6.0 has neither. The nodes of that release do not know internal_secret_file.
  const secrets = stored ?? openWith(internalSecret);
  if (accepts(secrets, "") && !knows(secrets, configured)) checkNewSecret(configured);
  // Without a configured secret, a replacement that has begun is the only way on.
  const isReplacing = configured === "" && secrets.accepted.length > 1;
  if (isReplacing || !hasLeftMachine(options, identity, secrets)) return { secrets, state: "known" };
  if (configured === "")
    throw missingSecret(
      "this cluster began on loopback without a secret, and seed_nodes now names other machines",
      SET_NEW,
    );
  const moved = callingWith(withNew(secrets, configured), configured);
  await storeSecrets(options, identity, moved);
  return { secrets: moved, state: "known" };
}

/** True if the node calls with the empty secret, with which the members no longer reach each other. */
function hasLeftMachine({ seeds, addresses }: ClusterOptions, identity: IdentityFile, secrets: Secrets): boolean {
  if (secrets.isOpen || secretInUse(secrets) !== "" || isOnlyMember(identity)) return false;
  return seeds.some(({ host }) => !isLoopback(host) && host.toLowerCase() !== addresses.host.toLowerCase());
}

function isOnlyMember({ now }: IdentityFile): boolean {
  return membersIn(now).every(({ uuid, isLost }) => uuid === now.nodeUuid || isLost === true);
}

/** The node stays closed. It calls with the configured secret, and the other members then send it theirs. */
async function afterLoss(
  options: ClusterOptions,
  identity: IdentityFile,
  configured: string,
  loss: string,
): Promise<Omit<KeyringStart, "configured">> {
  const { logger, random } = options.ports;
  const hasNone = configured === "" && !isAllLoopback(options);
  if (!isOnlyMember(identity)) {
    if (hasNone) throw missingSecret(loss, SET_CURRENT);
    logger.warn("the secret file is lost; fetching the secrets from the other members", { reason: loss });
    return { secrets: closedWith(configured), state: "lost" };
  }
  const secrets = closedWith(hasNone ? newClusterSecret(random) : configured);
  await storeSecrets(options, identity, secrets);
  logger.warn("the secret file is lost; using the configured secret, or else a new one", { reason: loss });
  return { secrets, state: "known" };
}

function missingSecret(premise: string, advice: string): RingtideError {
  return new RingtideError("CONFIG_CONFLICT", `${premise}, and internal_secret is not set: ${advice}`);
}

export function unknownSecret({ dataDirectory, internalSecretFile }: ClusterOptions): RingtideError {
  const key = internalSecretFile === undefined ? "internal_secret" : "internal_secret_file";
  return new RingtideError(
    "CONFIG_MISMATCH",
    `${key} is neither the secret in ${dataDirectory}/${SECRET_FILE} nor an earlier one: remove the key, or set it to the value that 'ringtide secret' prints. To change the secret, run 'ringtide secret --rotate'. If this directory is a copy from before a rotation, start another member first`,
  );
}

/** Returns why a peer has not accepted this node's secret, if that is what a call failed with. */
export function keyProblemOf(error: unknown): KeyProblem | undefined {
  if (!(error instanceof RingtideError)) return undefined;
  if (error.code === "UNAUTHENTICATED") return "refused";
  const problem = error.details["keyProblem"];
  return problem === "refused" || problem === "unsupported" ? problem : undefined;
}

/** The error with which a node exits that a member of a running cluster does not let in. */
export function memberRefusal(member: string, problem: KeyProblem, configured: string): RingtideError {
  if (problem === "unsupported")
    return new RingtideError(
      "UNSUPPORTED",
      `${member} runs ${OLDEST_NODE_RELEASE} or earlier, or is no internal_meta_port: list an upgraded node in seed_nodes, or set hold_upgrade_at=${OLDEST_NODE_RELEASE} on this node until all nodes are upgraded`,
    );
  const reason =
    configured === "" ? "requires the cluster secret, and this node has none" : "has another secret than this node";
  return new RingtideError("UNAUTHENTICATED", `${member} ${reason}: ${SET_CURRENT}`);
}

/** The same for a node that is forming a cluster. */
export function seedRefusal(seed: string, problem: KeyProblem): RingtideError {
  const ifFormed =
    "If the cluster exists already, restore this node's data directory, or add the node with add-node.sh";
  if (problem === "unsupported")
    return new RingtideError(
      "UNSUPPORTED",
      `seed ${seed} runs ${OLDEST_NODE_RELEASE} or earlier, or is no internal_meta_port: the seeds of a new cluster need the same release. ${ifFormed}`,
    );
  return new RingtideError(
    "UNAUTHENTICATED",
    `seed ${seed} does not accept this node's secret: the seeds of a new cluster need the same internal_secret and hold_upgrade_at. ${ifFormed}, and with the value that 'ringtide secret' prints on a member`,
  );
}
