import { type GroupsReport, operate, parseAddress } from "@ringtide/client";
import { logLines } from "./node-log.ts";

const POLL_MS = 100;

/** A replica that moved to `node`. */
export interface MovedReplica {
  readonly group: string;
  readonly node: number;
  /** Size of the group's data files when its move began. */
  readonly fileBytes: number;
}

export interface InstalledSnapshot {
  readonly group: string;
  readonly from: number;
  readonly files: number;
  readonly receivedBytes: number;
}

export function groupsAt(address: string): Promise<GroupsReport["groups"]> {
  return operate<GroupsReport>(parseAddress(address), { do: "groups" }).then(({ groups }) => groups);
}

/** Polls a node for moving replicas, and records each group's size when its move begins. */
export class MoveWatcher {
  readonly #address: string;
  readonly #moved: MovedReplica[] = [];
  readonly #running: Promise<void>;
  #moving: ReadonlySet<string> = new Set();
  #goesOn = true;

  constructor(address: string) {
    this.#address = address;
    this.#running = this.#watch();
    this.#running.catch(() => undefined); // `end` reports it
  }

  async #watch(): Promise<void> {
    while (this.#goesOn) {
      this.#note(await groupsAt(this.#address));
      await new Promise((wake) => setTimeout(wake, POLL_MS));
    }
  }

  #note(groups: GroupsReport["groups"]): void {
    const moving = new Set<string>();
    for (const { group, members, wanted = [], bytes } of groups) {
      for (const node of wanted.filter((id) => !members.includes(id))) {
        const name = `${group} to ${node}`;
        moving.add(name);
        if (!this.#moving.has(name)) this.#moved.push({ group, node, fileBytes: bytes });
      }
    }
    this.#moving = moving;
  }

  /** Stops polling and returns all moves seen. */
  async end(): Promise<readonly MovedReplica[]> {
    this.#goesOn = false;
    await this.#running;
    return this.#moved;
  }
}

/** Reads from a node's log the snapshots that it installed since the wall-clock time `sinceMs`. */
export function snapshotsSince(logFile: string, sinceMs: number): readonly InstalledSnapshot[] {
  return linesSince(logFile, "snapshot installed", sinceMs).map(({ group, from, files, receivedBytes }) => ({
    group: String(group),
    from: Number(from),
    files: Number(files),
    receivedBytes: Number(receivedBytes),
  }));
}

/** Counts the failed snapshot transfers. The log does not record how many bytes they received. */
export function brokenSnapshotsSince(logFile: string, sinceMs: number): number {
  return linesSince(logFile, "snapshot transfer failed", sinceMs).length;
}

function linesSince(logFile: string, message: string, sinceMs: number) {
  return logLines(logFile, message).filter(({ time }) => new Date(time as string | number).getTime() >= sinceMs);
}
