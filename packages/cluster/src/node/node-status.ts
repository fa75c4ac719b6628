import { asRingtideError, type NodeId, VERSION } from "@ringtide/common";
import type { ClusterOptions } from "../base/options.ts";
import type { NodeHistory, NodeSettings, NodeStatus } from "../base/status.ts";
import type { DiskMoves } from "../disks/disk-moves.ts";
import type { Trash } from "../hard-links/trash.ts";
import type { Scrub } from "../repair/scrub.ts";
import type { SuspectReplicas } from "../repair/suspect-replicas.ts";
import type { ProgressNotes } from "../tasks/progress-notes.ts";
import { askStatus, STATUS_TIMEOUT_MS } from "../transport/ask-status.ts";
import { type Empty, JsonCall } from "../transport/json-call.ts";
import type { ClusterStart, NodeServices } from "./node-services.ts";

/** `endMs` is the end of the last sample, on this node's monotonic clock. */
export type ReceivedHistory = Pick<NodeHistory, "samples"> & { readonly endMs: number };

export const HISTORY_CALL = new JsonCall<Empty, NodeHistory>("History");

/** Builds this node's status, and collects the status of the other members. */
export class NodeStatuses {
  readonly #start: ClusterStart;
  readonly #services: NodeServices;
  readonly #scrub: Pick<Scrub, "behindMs">;
  readonly #suspects: Pick<SuspectReplicas, "gaveUncompared" | "since">;
  readonly #progress: Pick<ProgressNotes, "unsaved">;
  readonly #moves: Pick<DiskMoves, "status">;
  readonly #trash: Pick<Trash, "status">;

  constructor(
    start: ClusterStart,
    services: NodeServices,
    scrub: Pick<Scrub, "behindMs">,
    suspects: Pick<SuspectReplicas, "gaveUncompared" | "since">,
    progress: Pick<ProgressNotes, "unsaved">,
    moves: Pick<DiskMoves, "status">,
    trash: Pick<Trash, "status">,
  ) {
    this.#start = start;
    this.#services = services;
    this.#scrub = scrub;
    this.#suspects = suspects;
    this.#progress = progress;
    this.#moves = moves;
    this.#trash = trash;
  }

  own(): NodeStatus {
    const { self, diskWatch, log, options, generations, keyring } = this.#start;
    const { health, replicas, files, replicaHealth, membership, sourceContacts, syncClientErrors } = this.#services;
    const olderCopies = membership.list.flatMap(({ id, uuid }) => (generations.olderCopies.has(uuid) ? [id] : []));
    const { wrongAddresses } = membership;
    const { missingDisks, links, speed } = this.#services.peers;
    const { unheard, broken: brokenLinks } = links;
    // A distant node outside the leader sites is slow by design.
    const slow = speed.slowness?.cause === "network" && !membership.isInLeaderSite() ? undefined : speed.slowness;
    const sources = sourceContacts.list;
    const exportPrograms = this.#services.exportPrograms.status;
    const unsavedProgress = this.#progress.unsaved;
    const timeDoubt = this.#services.time.doubt;
    const { freeBytes } = diskWatch;
    const spaceShortages = files.space.shortages;
    const doors = options.endpointAddresses?.() ?? {};
    const secret = keyring.status;
    const messageBatchMs = this.#services.messageBatches.oldestAgeMs;
    return {
      node: self,
      version: VERSION,
      ...health.liveness(),
      diskFreeBytes: Number.isFinite(freeBytes) ? freeBytes : null,
      ...this.#moves.status(),
      ...(spaceShortages.length > 0 && { spaceShortages }),
      ...this.#trash.status(),
      logBytes: log.sizeBytes(),
      wallMs: options.ports.clock.wallMs(),
      ...(timeDoubt !== undefined && { timeDoubt }),
      ...(unheard.length > 0 && { unheard }),
      ...(brokenLinks.length > 0 && { brokenLinks }),
      ...(slow !== undefined && { slow }),
      settings: settingsOf(options, !secret.isEmpty),
      secret,
      series: this.#services.series.status,
      ...(doors.iotdb !== undefined && { iotdb: doors.iotdb }),
      doors,
      ...options.endpointsStatus?.(),
      ...(messageBatchMs !== undefined && { messageBatchMs }),
      alertReceivers: options.alertReceivers?.(),
      ...(sources.length > 0 && { sources }),
      ...(syncClientErrors.list.length > 0 && { senderTroubles: syncClientErrors.list }),
      ...(syncClientErrors.omissions.length > 0 && { senderOmissions: syncClientErrors.omissions }),
      ...(exportPrograms !== undefined && { exportPrograms }),
      scrubBehindMs: this.#scrub.behindMs,
      ...(files.quarantine.count > 0 && { statesAside: files.quarantine.count }),
      ...(olderCopies.length > 0 && { olderCopies }),
      ...(wrongAddresses.length > 0 && { wrongAddresses }),
      ...(missingDisks.length > 0 && { missingDisks }),
      ...(unsavedProgress.length > 0 && { unsavedProgress }),
      replicas: replicas.all().map((replica) => {
        const { group } = replica.raft;
        const incoming = files.snapshots.incoming(group);
        const { stateDigests = [], isFlushing = false, pendingCompactions = 0 } = replica.storage ?? {};
        return {
          ...replica.status(),
          ...(isFlushing && { isClosing: true }),
          ...(pendingCompactions > 0 && { compactions: pendingCompactions }),
          ...(stateDigests.length > 0 && { stateDigests }),
          ...(this.#suspects.gaveUncompared(group) && { gaveUncompared: true }),
          ...(this.#suspects.since(group) !== undefined && { isSuspect: true }),
          ...(incoming !== undefined && { incoming }),
          ...(replicaHealth.differs(group) && { differs: files.quarantine.isOut(group) ? "out" : "mending" }),
        };
      }),
    };
  }

  /** The status is undefined for a member that does not respond within 1 s. */
  async all(only?: readonly NodeId[]): Promise<ReadonlyMap<NodeId, NodeStatus | undefined>> {
    const { self, options } = this.#start;
    const { membership, transport, absences } = this.#services;
    const asked = membership.list.filter(({ id }) => only?.includes(id) !== false);
    const answers = asked.map(async ({ id, isDead }): Promise<[NodeId, NodeStatus | undefined]> => {
      // A node may stay dead for weeks, and would delay every caller by the timeout.
      if (isDead && absences.isSilent(id)) return [id, undefined];
      return [id, id === self ? this.own() : await askStatus(transport, id, options.ports.logger)];
    });
    return new Map(await Promise.all(answers));
  }

  ownHistory(): NodeHistory {
    return this.#start.options.history?.() ?? { ageMs: 0, samples: [] };
  }

  /** The history is undefined for a member that does not respond within 1 s. */
  async histories(): Promise<ReadonlyMap<NodeId, ReceivedHistory | undefined>> {
    const members = this.#services.membership.list.filter(({ isLost, isDead }) => !(isLost || isDead));
    return new Map(await Promise.all(members.map(async ({ id }) => [id, await this.#historyOf(id)] as const)));
  }

  async #historyOf(node: NodeId): Promise<ReceivedHistory | undefined> {
    const { self, options } = this.#start;
    const { clock, logger } = options.ports;
    try {
      const { ageMs, samples } =
        node === self
          ? this.ownHistory()
          : await HISTORY_CALL.send(this.#services.transport.metaConnection(node), {}, STATUS_TIMEOUT_MS);
      return { endMs: clock.monotonicMs() - ageMs, samples };
    } catch (error) {
      logger.debug("failed to get the history of a member", { node, reason: asRingtideError(error).message });
      return undefined;
    }
  }
}

function settingsOf(options: ClusterOptions, hasSecret: boolean): NodeSettings {
  const { replicas, bindHost, tls, diskStallLimitMs, diskLowWaterBytes } = options;
  const { snapshotBytesPerSecond } = options;
  return {
    replicas,
    bindHost,
    hasSecret,
    ...(tls !== undefined && { tls }),
    diskStallLimitMs,
    diskLowWaterBytes,
    snapshotBytesPerSecond,
  };
}
