import type { Message, RaftStatus } from "@ringtide/raft";

/**
 * Decides whether the replica serves reads. After a start, it must first apply everything that was committed when it
 * first heard from a leader; otherwise reads could miss entries that it acknowledged itself. It also serves no reads
 * while it waits for a snapshot, because it is then further behind than the leader's log reaches.
 */
export class Serving {
  /** The commit index in the first message from a leader since the start, or 0. */
  #commitAtStart = 0;
  #hasCaughtUp = false;
  /** The index of the snapshot that the replica needs, or 0. */
  #snapshotIndex = 0;

  get serves(): boolean {
    return this.#hasCaughtUp && !this.awaitsSnapshot;
  }

  get awaitsSnapshot(): boolean {
    return this.#snapshotIndex > 0;
  }

  heard(message: Message): void {
    // After a forced quorum, the leader may have a shorter log than the one that offered the snapshot.
    if (message.type === "append" && message.commit > 0)
      this.#snapshotIndex = Math.min(this.#snapshotIndex, message.commit);
    if (this.#commitAtStart > 0) return;
    if (message.type === "append" || message.type === "heartbeat") this.#commitAtStart = message.commit;
  }

  offered(snapshotIndex: number): void {
    this.#snapshotIndex = snapshotIndex;
  }

  /** The replica continues as after a start: with the snapshot, or with its old state if installing failed. */
  restart(): void {
    this.#commitAtStart = 0;
    this.#hasCaughtUp = false;
  }

  look({ applied, leaderReady }: Pick<RaftStatus, "applied" | "leaderReady">): void {
    if (leaderReady || applied >= this.#snapshotIndex) this.#snapshotIndex = 0;
    this.#hasCaughtUp ||= leaderReady || (this.#commitAtStart > 0 && applied >= this.#commitAtStart);
  }
}
