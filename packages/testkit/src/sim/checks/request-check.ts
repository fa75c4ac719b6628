import { type GroupNumber, groupName } from "@ringtide/common";
import { decodeCommand, type ReplicaStorage } from "@ringtide/engine";
import { Violation } from "./violation.ts";

/** A log entry by which a request took effect. */
interface Effect {
  readonly group: GroupNumber;
  readonly index: number;
}

/** Returns the group that a group split from, and the index of the split in that group's log. */
type OriginOf = (group: GroupNumber) => Effect | undefined;

/**
 * Checks that a request takes effect once over a group and its parts. A request may concern several groups, and is then
 * one request in each of them.
 */
export class RequestCheck {
  readonly #effects = new Map<string, Effect[]>();
  readonly #watched = new WeakSet<ReplicaStorage>();

  /** Records what the storage applies from now on. Commands and outcomes are passed on unchanged. */
  watch(storage: ReplicaStorage): void {
    if (this.#watched.has(storage)) return;
    this.#watched.add(storage);
    const apply = storage.apply.bind(storage);
    storage.apply = (index, payload) => {
      const { request, command } = decodeCommand(payload);
      const requests = "inserts" in command ? command.inserts.map((insert) => insert.request) : [request];
      const fresh = requests.map((one) => (one !== undefined && storage.isNew(one) ? one : undefined));
      const outcome = apply(index, payload);
      if (!outcome.ok && outcome.code === "SLOT_NOT_OWNED") return outcome;
      const declined = new Set(outcome.ok ? outcome.declined : []);
      for (const [i, one] of fresh.entries())
        if (one !== undefined && !declined.has(i))
          this.#note(`${one.session}/${one.sequence}`, { group: storage.group, index });
      return outcome;
    };
  }

  /** Every replica applies the same entries, and some of them again after a restart. */
  #note(request: string, effect: Effect): void {
    const known = this.#effects.get(request);
    if (known === undefined) this.#effects.set(request, [effect]);
    else if (!known.some(({ group, index }) => group === effect.group && index === effect.index)) known.push(effect);
  }

  check(originOf: OriginOf): void {
    for (const [request, effects] of this.#effects)
      for (const effect of effects)
        for (const other of effects)
          if (other !== effect && hasInherited(effect, other, originOf))
            throw new Violation(
              "a request takes effect once",
              `${request}: at ${other.index} of ${groupName(other.group)} and at ${effect.index} of ${groupName(effect.group)}`,
            );
  }
}

/** True if the group of `effect` knew of the earlier effect, from its own log or from a group that it split from. */
function hasInherited({ group, index }: Effect, earlier: Effect, originOf: OriginOf): boolean {
  let until: Effect | undefined = { group, index: index - 1 };
  while (until !== undefined && until.group !== earlier.group) until = originOf(until.group);
  return until !== undefined && earlier.index <= until.index;
}
