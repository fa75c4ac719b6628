import type { Listener } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import type { Owner } from "../owner.ts";
import type { Scheduler } from "../scheduler.ts";

/** Faults of single messages, on streams of the methods for which these faults are legal. */
export interface MessageFaults {
  readonly methods: readonly string[];
  readonly dropChance: number;
  readonly duplicateChance: number;
  /** The chance that a message is held back for up to `reorderMs`, so that others overtake it. */
  readonly reorderChance: number;
  readonly reorderMs: number;
}

/** One direction of a connection, as the network sees it. */
export interface Route {
  readonly from: string;
  readonly to: string;
  /** The port that the connection was made to, as `host:port`. */
  readonly listener: string;
  retry(): void;
}

/** One end of a connection, as the network sees it. */
export interface Endpoint {
  readonly out: Route;
  breakSoon(reason: string): void;
}

/** The part of `Network` that pipes, connections, streams and listeners use. */
export interface Medium {
  readonly owner: Owner;
  readonly random: SeededRandom;
  readonly scheduler: Scheduler;
  readonly bytesPerMs: number;
  readonly nowMs: number;
  readonly messageFaults: MessageFaults | undefined;
  host(name: string): { readonly listeners: Map<number, Listener> };
  isUp(host: string): boolean;
  isBlocked(route: Route): boolean;
  mtuBytes(from: string, to: string): number;
  latencyMs(from: string, to: string): number;
  blocked(route: Route): void;
  opened(end: Endpoint): void;
  closed(end: Endpoint): void;
}
