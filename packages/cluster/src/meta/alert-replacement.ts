/* What CREATE OR REPLACE ALERT does to the stored state of a rule. */
import { latest } from "./alert-history.ts";
import {
  type Episode,
  firingOf,
  isAmong,
  isOwnInstance,
  type StoredAlert,
  withChanges,
  withPauses,
  withPending,
} from "./alerts.ts";
import type { ContinuousDefinition, ReplacedPart } from "./continuous-command.ts";

interface Replacement extends Pick<StoredAlert, "receiver" | "labels"> {
  readonly part: ReplacedPart;
  readonly at: string;
}

interface ReplacedAlert {
  readonly alert: StoredAlert;
  /** A dropped rule with the former receiver and labels, which resolves the alerts that were sent with them. */
  readonly predecessor: StoredAlert | undefined;
}

export function replacedAlert(before: StoredAlert, { receiver, labels, part, at }: Replacement): ReplacedAlert {
  // The time for which another condition has held does not count toward FOR.
  const state = part === "destination" ? before : withPending(before, []);
  const kept = part === "grouping" ? withoutInstances(state, at) : state;
  const alert = { ...kept, receiver, labels };
  const formerReceiver = before.receiver;
  if (part !== "grouping" && hasSameDestination(before, alert)) return { alert, predecessor: undefined };

  // Even an episode that is not marked as announced may have reached the receiver, unless it is muted.
  const sent = alert.episodes.filter(({ isMuted }) => isMuted !== true);
  const predecessor =
    formerReceiver === undefined || sent.length === 0
      ? undefined
      : {
          receiver: formerReceiver,
          labels: before.labels,
          episodes: endedEpisodes(sent, at),
          revision: 0,
          skipped: 0,
          droppedAt: at,
        };
  const hasOtherReceiver = receiver !== undefined && receiver !== formerReceiver;
  const episodes = alert.episodes.flatMap((episode): readonly Episode[] => {
    const { isAnnounced, ...unannounced } = episode;
    if (episode.isMuted) return [episode];
    if (episode.end === undefined) return [{ ...unannounced, isMuted: true, restartsAt: at }];
    // The former receiver may be replaced because it accepts nothing.
    return hasOtherReceiver && isAnnounced !== true ? [episode] : [];
  });
  return {
    alert: withPauses({ ...alert, episodes }, alert.pauses ?? []),
    predecessor: predecessor && withCopiesMarked(predecessor, episodes),
  };
}

/** The former definition runs until the command is applied, so an inherited episode may start after `created`. */
export function withInheritance(
  { formerPaths = [], ...order }: ContinuousDefinition,
  alert: StoredAlert,
): ContinuousDefinition {
  const starts = startsOf(alert);
  if (formerPaths.length === 0 || starts.length === 0) return order;
  return { ...order, formerPaths, inheritedUntil: starts.reduce(latest) };
}

/** Returns the starts of a rule's episodes and of the pauses of its instances. */
export function startsOf({ episodes, pauses = [] }: StoredAlert): readonly string[] {
  const ofInstances = pauses.filter(({ instance }) => instance !== undefined);
  return [...episodes.map(({ startsAt }) => startsAt), ...ofInstances.map(({ from }) => from)];
}

/** True if an episode or pause with this start may be about the rule's `formerPaths`. */
export function isInherited({ inheritedUntil }: ContinuousDefinition, start: string): boolean {
  return inheritedUntil !== undefined && BigInt(start) <= BigInt(inheritedUntil);
}

function withCopiesMarked(predecessor: StoredAlert, continued: readonly Episode[]): StoredAlert {
  const isContinued = isAmong(continued);
  const episodes = predecessor.episodes.map((one): Episode => (isContinued(one) ? { ...one, isCopy: true } : one));
  return { ...predecessor, episodes };
}

type Destination = Pick<StoredAlert, "receiver" | "labels">;

/** Receivers identify an alert by its labels, in any order. */
export function hasSameDestination(a: Destination, b: Destination): boolean {
  const names = [...Object.keys(a.labels), ...Object.keys(b.labels)];
  return a.receiver === b.receiver && names.every((name) => a.labels[name] === b.labels[name]);
}

/** The key of a tag set has only its values, so it means another instance after a change of BY TAGS. */
function withoutInstances(alert: StoredAlert, at: string): StoredAlert {
  const resolved = [...firingOf(alert).keys()]
    .filter((key) => !isOwnInstance(key))
    .map((key) => ({ key, at, isReplaced: true as const }));
  const ofRule = (alert.pauses ?? []).filter(({ instance }) => instance === undefined);
  return withPauses(withChanges(alert, { fired: [], resolved }), ofRule);
}

/** Only the oldest episode of an instance can have been sent. */
function endedEpisodes(episodes: readonly Episode[], at: string): readonly Episode[] {
  const oldest = new Map<string, Episode>();
  for (const episode of episodes)
    if (!oldest.has(episode.key)) oldest.set(episode.key, { ...episode, end: episode.end ?? { at, isReplaced: true } });
  return [...oldest.values()];
}
