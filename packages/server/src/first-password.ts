import { ROOT_USER, type RunningCluster } from "@ringtide/cluster";
import { asRingtideError, CLUSTER_SESSION, type RequestId, sleep, unlessAborted } from "@ringtide/common";
import type { NodeOptions } from "./node-options.ts";
import type { Readiness } from "./readiness.ts";

const PAUSE_MS = 200;
const REPORT_EVERY_MS = 10_000;

/** All nodes use this one request id, so that a slow node cannot undo a later password change. */
const ONCE: RequestId = { session: CLUSTER_SESSION, sequence: 1, acknowledged: 0, retry: false };

/**
 * Sets the first password for root, and returns once this node knows that root has one. The node serves clients only
 * after that. Every start checks, so a crash right after formation cannot leave the cluster without a password.
 */
export async function setFirstPassword(
  cluster: RunningCluster,
  { firstPassword, passwords, ports, signal }: NodeOptions,
  readiness: Readiness,
): Promise<void> {
  if (firstPassword === undefined) return;
  const { metaState, coordinator } = cluster;
  const { clock, logger } = ports;
  let reportAtMs = 0;
  const waits = (why: string) => {
    readiness.waitsBecause(`it serves no clients until root has its first password, ${why}`);
    if (clock.monotonicMs() < reportAtMs) return;
    reportAtMs = clock.monotonicMs() + REPORT_EVERY_MS;
    logger.info("waiting to set the first password for root", { reason: why });
  };
  if (!metaState.access.isOpen) return;
  waits("which needs a majority of the nodes");
  while (metaState.access.isOpen) {
    try {
      // This node may be behind: root may already have a password.
      await unlessAborted(coordinator.confirmMeta(), signal);
      if (!metaState.access.isOpen) break;
      const credential = await passwords.credentialOf(firstPassword());
      await unlessAborted(coordinator.writeMeta(ONCE, { kind: "setCredential", user: ROOT_USER, credential }), signal);
      if (metaState.access.credentialOf(ROOT_USER) === credential) logger.info("first password for root set");
    } catch (error) {
      signal.throwIfAborted();
      const { spec, message } = asRingtideError(error);
      if (!spec.retryable && spec.outcomeKnown) throw error;
      waits(`which needs a majority of the nodes: ${message}`);
    }
    if (metaState.access.isOpen) await sleep(clock, PAUSE_MS, signal);
  }
  readiness.waitsBecause(undefined);
}
