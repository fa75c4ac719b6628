import { asRingtideError, RingtideError, sleep } from "@ringtide/common";
import { fencedError } from "../base/fenced.ts";
import { memberOf } from "../base/members.ts";
import type { ClusterOptions } from "../base/options.ts";
import { type IdentityFile, isFencedIn, knownMembersIn, parseKnownMembers } from "./identity.ts";
import { meet, possibleAddresses } from "./meet.ts";

/** With this file in the data directory, the operator states that no silent member has fenced the node. */
const LIFT_FILE = "lift-fence";
const ROUND_MS = 1000;
const REPORT_EVERY_ROUNDS = 10;
/** Leaves time to start the other nodes, which may have fenced themselves too. */
const REVIEW_LIMIT_MS = 120_000;

/** The error with which a fenced node exits. */
export function ownFenceError({ dataDirectory }: ClusterOptions): RingtideError {
  return fencedError(`the node of ${dataDirectory}`);
}

/**
 * Records that this node is fenced, because its next start may reach no survivor. Never rejects: the node has to exit
 * even if its disk fails.
 */
export async function recordOwnFence({ ports }: ClusterOptions, identity: IdentityFile): Promise<void> {
  try {
    await identity.change({ isRemoved: true, isFenced: true, isFenceConfirmed: true });
  } catch (error) {
    ports.logger.error("failed to record that this node is fenced", { reason: asRingtideError(error).message });
  }
}

/**
 * Lifts an unconfirmed fence once every other member has answered without refusing this node. A majority is not enough:
 * the lost nodes are a majority, and only one survivor may have the fence. Throws NODE_REMOVED if a member confirms the
 * fence. Returns the error to exit with if a member stays silent.
 */
export async function liftUnconfirmedFence(
  options: ClusterOptions,
  identity: IdentityFile,
  signal: AbortSignal,
): Promise<RingtideError | undefined> {
  const { clock, disk, logger } = options.ports;
  const { now } = identity;
  const liftPath = `${options.dataDirectory}/${LIFT_FILE}`;
  const endMs = clock.monotonicMs() + REVIEW_LIMIT_MS;
  const answered = new Set([now.nodeUuid]);
  let known = knownMembersIn(now);
  for (let round = 0; ; round++) {
    const asked = known;
    const addresses = possibleAddresses(options, asked.nodes);
    for (const hello of await Promise.all(addresses.map((at) => meet(at, options, now, { asksMembers: true })))) {
      if (hello === undefined || isFencedIn(now, hello.nodeUuid)) continue;
      if (memberOf(asked.nodes, hello.nodeUuid) === undefined) continue;
      answered.add(hello.nodeUuid);
      // Members may have joined or left since this node last ran.
      const reported =
        hello.knownMembers === "" ? known : parseKnownMembers(hello.knownMembers, `hello of node ${hello.nodeUuid}`);
      if (reported.index > known.index) known = reported;
    }
    if (memberOf(known.nodes, now.nodeUuid) === undefined) throw ownFenceError(options);
    const silent = known.nodes.flatMap(({ id, uuid, isLost }) => (isLost === true || answered.has(uuid) ? [] : [id]));
    const isRequested = (await disk.stat(liftPath)) !== undefined;
    if (silent.length === 0 || (isRequested && known === asked)) {
      await identity.liftOwnFence();
      if (isRequested) await disk.unlink(liftPath);
      logger.warn("lifted the fence that release 0.5.0 recorded, because no member confirms it", { silent });
      return undefined;
    }
    const reason = `the node of ${options.dataDirectory} is fenced: release 0.5.0 recorded that, possibly by mistake after an address change. The fence is lifted once all other members answer that they do not have it, but there is no answer from node ${silent.join(", ")}. Start all nodes. If a node is gone for good, and this node was never declared lost by force-quorum or a replacement, create the empty file ${liftPath}`;
    if (clock.monotonicMs() >= endMs) return new RingtideError("NODE_REMOVED", reason, { details: { isFenced: true } });
    if (round % REPORT_EVERY_ROUNDS === 0) logger.warn("waiting for the other members to check a fence", { reason });
    await sleep(clock, ROUND_MS, signal);
  }
}
