/* Checks the rule that the operator has paused and replaced. Neither may change its episodes, only their delivery. */

import { Violation } from "../checks/violation.ts";
import type { AlertSite } from "./alert-site.ts";
import {
  checkDeliveries,
  differences,
  type EpisodeMatcher,
  episodeText,
  type ListedEpisode,
  readHistory,
} from "./history.ts";
import type { Episode } from "./inbox.ts";
import type { Call, Operator, Pause } from "./operator.ts";
import type { PlantModel, Run } from "./plant-model.ts";

export async function checkManagedRule(site: AlertSite, model: PlantModel, operator: Operator): Promise<void> {
  const { name, forMs, team } = operator.current;
  const history = await readHistory(site, name);
  const [closest = ["the rule ran ahead of time"]] = possibleRuns(model, operator)
    .map((runs) => differences(history, model.episodesOf(runs)))
    .sort((a, b) => a.length - b.length);
  if (closest.length > 0)
    throw new Violation(
      "the history equals the model's episodes",
      `${name} with FOR ${forMs} ms: ${closest.join()}; replacement: ${JSON.stringify(operator.replacement)}`,
    );
  if (forMs !== 0) site.coverage.add("episode with FOR compared", history.length);

  const { replacement } = operator;
  const received = site.inbox.episodesOf(name);
  // The history has the delivery with the current labels, although the former ones may have been sent.
  const deliveries = history.map((listed) => {
    const wasSent = received.some(
      ({ device, startsAtMs }) => device === listed.device && startsAtMs === listed.startsAtMs,
    );
    return wasSent && isRelabeledInPause(operator, listed) ? { ...listed, delivery: "delivered" } : listed;
  });
  checkDeliveries(site, name, deliveries, replacement?.part === "labels" ? splitBy(replacement) : undefined);
  const open = received.filter(({ endsAtMs }) => endsAtMs === undefined);
  const firing = history.filter(({ endsAtMs }) => endsAtMs === undefined);
  if (open.length !== firing.length || open.some(({ labels }) => labels["team"] !== team))
    throw new Violation("a receiver has each firing instance once, with the current labels", JSON.stringify(open));
  checkNotAnnounced(site, operator);
  for (const episode of history) if (episode.delivery === "paused") checkWasPaused(site, operator, episode);
}

/** A new condition does not apply to the past, so the runs that were overdue at its replacement are left out. */
function possibleRuns(model: PlantModel, { original, current, replacement }: Operator): readonly (readonly Run[])[] {
  const runs = model.runsOf(original);
  if (replacement?.part !== "limit") return [runs];
  const { lastRunMs, sentMs, returnedMs } = replacement;
  const next = model.runsOf(current);
  const countUpTo = (timeMs: number): number => runs.filter(({ atMs }) => atMs <= timeMs).length;
  const possible: Run[][] = [];
  for (let first = countUpTo(sentMs - 1); first <= countUpTo(returnedMs); first++)
    for (let made = countUpTo(lastRunMs); made <= first; made++)
      possible.push([...runs.slice(0, made), ...next.slice(first)]);
  return possible;
}

/** At a receiver, new labels end an episode and start another one. */
function splitBy({ sentMs, returnedMs }: Call): EpisodeMatcher {
  const isInCall = (timeMs = 0): boolean => timeMs >= sentMs && timeMs <= returnedMs;
  return (listed, { device, startsAtMs, endsAtMs, labels }) => {
    if (device !== listed.device) return false;
    if (labels["team"] === undefined)
      return startsAtMs === listed.startsAtMs && (endsAtMs === listed.endsAtMs || isInCall(endsAtMs));
    const hasStart = startsAtMs === listed.startsAtMs || (isInCall(startsAtMs) && listed.startsAtMs <= returnedMs);
    return hasStart && endsAtMs === (listed.endsAtMs && Math.max(listed.endsAtMs, startsAtMs));
  };
}

function pausesOf({ pauses }: Operator, episode: Episode): readonly Pause[] {
  return pauses.filter(({ device }) => device === undefined || device === episode.device);
}

/** New labels start a new alert at the receiver, so a pause holds it back even if the episode began earlier. */
function isRelabeledInPause(operator: Operator, episode: ListedEpisode): boolean {
  if (operator.replacement?.part !== "labels" || episode.delivery !== "paused") return false;
  const { sentMs, returnedMs, lastRunMs } = operator.replacement;
  if (episode.startsAtMs > returnedMs || (episode.endsAtMs ?? returnedMs) <= lastRunMs) return false;
  return pausesOf(operator, episode).some(
    (pause) => pause.sentMs < sentMs && pause.untilMs > lastRunMs && (pause.endedBy?.returnedMs ?? sentMs) >= sentMs,
  );
}

/** An episode that began before a pause is still sent. */
function checkNotAnnounced({ inbox, coverage }: AlertSite, operator: Operator): void {
  for (const episode of inbox.episodesOf(operator.current.name))
    for (const pause of pausesOf(operator, episode)) {
      const endMs = Math.min(pause.untilMs, pause.endedBy?.sentMs ?? pause.untilMs);
      if (episode.startsAtMs <= pause.returnedMs || episode.startsAtMs >= endMs) continue;
      if (episode.announcedMs < endMs)
        throw new Violation("nothing is announced during a pause", JSON.stringify({ episode, pause }));
      coverage.add("episode announced after its pause");
    }
}

function checkWasPaused({ coverage, wallMs }: AlertSite, operator: Operator, episode: ListedEpisode): void {
  const pauses = pausesOf(operator, episode);
  const { replacement, current } = operator;
  const relabeledMs = isRelabeledInPause(operator, episode) ? replacement?.returnedMs : undefined;
  for (let atMs = episode.startsAtMs; atMs < (episode.endsAtMs ?? wallMs); atMs += current.everyMs) {
    if (relabeledMs !== undefined && atMs <= relabeledMs) continue;
    // If the next pause arrives while the runs are behind, an episode stays muted between the two pauses.
    const isStart = atMs === episode.startsAtMs;
    const mayApply = ({ sentMs, lastRunMs, untilMs, endedBy }: Pause): boolean =>
      (isStart ? atMs >= sentMs : atMs > lastRunMs) && atMs <= Math.min(untilMs, endedBy?.returnedMs ?? untilMs);
    if (!pauses.some(mayApply))
      throw new Violation(
        "an episode outside a pause is delivered",
        `${episodeText(episode)} was not paused at ${atMs}: ${JSON.stringify({ pauses, replacement })}`,
      );
  }
  coverage.add("episode within a pause");
}
