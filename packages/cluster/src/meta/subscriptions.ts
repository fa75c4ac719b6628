import { PathPattern } from "@ringtide/common";
import type { ApplyOutcome } from "@ringtide/engine";
import * as v from "valibot";
import { COUNT, checkedBy, fields, listOf, NAME, ofKind, POSITIVE, textUpTo } from "../base/command-schema.ts";
import { PROGRESS, type Progress } from "../base/subscription-progress.ts";
import { type Access, ROOT_USER } from "./access.ts";
import type { MetaPart } from "./part.ts";

/** These limits decide outcomes, so all nodes must agree on them. Only root may use all the room. */
const MAX_SUBSCRIPTIONS = 64;
const MAX_PER_USER = 16;

/** What a consumer has applied. A token holds the same fields. */
export const ACKNOWLEDGMENT = fields({
  /** The random id of the subscription. */
  id: POSITIVE,
  consumer: POSITIVE,
  /** Counts the batches with changes. */
  batches: COUNT,
  /** When the last gap was delivered, or 0. */
  gapMs: COUNT,
  progress: PROGRESS,
});
export type Acknowledgment = v.InferOutput<typeof ACKNOWLEDGMENT>;

export interface Subscription {
  readonly id: number;
  readonly name: string;
  readonly pattern: string;
  readonly user: string;
  readonly createdMs: number;
  /** The random id of the consumer that last called without a token, or 0 if there has been none. */
  readonly consumer: number;
  readonly batches: number;
  readonly gapMs: number;
  readonly progress: Progress;
}

const CREATE_COMMAND = ofKind("createSubscription", {
  id: POSITIVE,
  name: textUpTo(64),
  pattern: v.pipe(
    v.string(),
    checkedBy((text) => new PathPattern(text)),
  ),
  user: NAME,
  createdMs: COUNT,
  progress: PROGRESS,
});

/** Requires the feature `subscriptions`. */
export const SUBSCRIPTION_COMMAND = v.variant("kind", [
  CREATE_COMMAND,
  /** `id` identifies the subscription for which the user's privileges were checked. */
  ofKind("dropSubscription", { id: COUNT, name: v.string() }),
  ofKind("takeOverSubscription", { id: POSITIVE, consumer: POSITIVE }),
  ofKind("saveAcknowledgments", { acknowledgments: listOf(ACKNOWLEDGMENT, MAX_SUBSCRIPTIONS) }),
]);
type SubscriptionCommand = v.InferOutput<typeof SUBSCRIPTION_COMMAND>;

interface StoredSubscriptions {
  /** Absent while there are none. */
  readonly subscriptions?: readonly Subscription[];
}

/** The subscriptions and their saved progress. Data groups have no record of them. */
export class Subscriptions implements MetaPart<SubscriptionCommand, StoredSubscriptions> {
  readonly #access: Access;
  #list: readonly Subscription[] = [];

  constructor(access: Access) {
    this.#access = access;
  }

  get list(): readonly Subscription[] {
    return this.#list;
  }

  execute(command: SubscriptionCommand): ApplyOutcome {
    switch (command.kind) {
      case "createSubscription":
        return this.#create(command);
      case "dropSubscription":
        if (!this.#list.some(({ id }) => id === command.id))
          return { ok: false, code: "SUBSCRIPTION_NOT_FOUND", message: `there is no subscription ${command.name}` };
        this.#list = this.#list.filter(({ id }) => id !== command.id);
        return { ok: true, affected: 1 };
      case "takeOverSubscription":
        this.#list = this.#list.map((one) => (one.id === command.id ? { ...one, consumer: command.consumer } : one));
        return { ok: true, affected: 1 };
      case "saveAcknowledgments":
        for (const acknowledgment of command.acknowledgments)
          this.#list = this.#list.map((one) => (isCurrent(acknowledgment, one) ? { ...one, ...acknowledgment } : one));
        return { ok: true, affected: command.acknowledgments.length };
    }
  }

  #create({ id, name, pattern, user, createdMs, progress }: v.InferOutput<typeof CREATE_COMMAND>): ApplyOutcome {
    if (!this.#access.hasUser(user))
      return { ok: false, code: "ACCESS_NOT_FOUND", message: `there is no user ${user}` };
    if (this.#list.some((one) => one.name === name)) {
      const message = `subscription ${name} already exists: drop it first, or choose another name`;
      return { ok: false, code: "SUBSCRIPTION_EXISTS", message };
    }
    if (this.#list.length >= MAX_SUBSCRIPTIONS) {
      const message = `the cluster already has ${MAX_SUBSCRIPTIONS} subscriptions: drop one that is no longer needed`;
      return { ok: false, code: "SUBSCRIPTION_LIMIT", message };
    }
    if (user !== ROOT_USER && this.#list.filter((one) => one.user === user).length >= MAX_PER_USER) {
      const message = `user ${user} already has ${MAX_PER_USER} subscriptions: drop one that is no longer needed`;
      return { ok: false, code: "SUBSCRIPTION_LIMIT", message };
    }
    this.#list = [...this.#list, { id, name, pattern, user, createdMs, consumer: 0, batches: 0, gapMs: 0, progress }];
    return { ok: true, affected: 1 };
  }

  /** The refusal has no names, because the caller may not be allowed to see them. */
  refusalToDrop(user: string): ApplyOutcome | undefined {
    if (user === ROOT_USER || !this.#list.some((one) => one.user === user)) return undefined;
    const message = `user ${user} owns subscriptions: first run REASSIGN OWNED, or drop them`;
    return { ok: false, code: "USER_OWNS_QUERIES", message };
  }

  /** Returns the number of subscriptions that have changed their owner. */
  reassign(from: string, to: string): number {
    const moved = this.#list.filter(({ user }) => user === from && from !== to);
    if (moved.length > 0) this.#list = this.#list.map((one) => (moved.includes(one) ? { ...one, user: to } : one));
    return moved.length;
  }

  store(): StoredSubscriptions {
    return this.#list.length === 0 ? {} : { subscriptions: this.#list };
  }

  restore({ subscriptions = [] }: StoredSubscriptions): void {
    this.#list = subscriptions;
  }
}

/**
 * A consumer that resumes at the saved progress applies deletions again, and needs the rows that follow them. An
 * acknowledgment of its predecessor would skip those rows, so it no longer counts.
 */
export function isCurrent({ id, consumer, batches }: Acknowledgment, saved: Subscription): boolean {
  return id === saved.id && consumer === saved.consumer && batches >= saved.batches;
}
