/* Compares SHOW ALERT HISTORY with the model and with what the receivers got. */

import { Violation } from "../checks/violation.ts";
import type { AlertSite } from "./alert-site.ts";
import type { Episode, ReceivedEpisode } from "./inbox.ts";

export interface ListedEpisode extends Episode {
  readonly delivery: string;
  /** The end of the window in which WHEN held. It is before the start if the points arrived late. */
  readonly windowMs: number;
}

/** Returns the episodes of a rule in the order of their start. */
export async function readHistory(site: AlertSite, rule: string): Promise<readonly ListedEpisode[]> {
  const rows = await site.query(`SHOW ALERT HISTORY ${rule}`);
  return rows.toReversed().map(({ instance = "", start = "", end, values = "", delivery = "" }) => ({
    device: instance,
    startsAtMs: Date.parse(start),
    endsAtMs: end === undefined ? undefined : Date.parse(end),
    delivery,
    windowMs: Date.parse(/late_window = ([^,]+)/.exec(values)?.[1] ?? start),
  }));
}

export function episodeText({ device, startsAtMs, endsAtMs }: Episode): string {
  return `${device} from ${startsAtMs} to ${endsAtMs ?? "now"}`;
}

/** Returns a line for each episode that is missing, unexpected or repeated. */
export function differences(actual: readonly Episode[], expected: readonly Episode[]): readonly string[] {
  const missing = new Set(expected.map(episodeText));
  const unexpected = actual.map(episodeText).filter((text) => !missing.delete(text));
  return [...unexpected.map((text) => `unexpected ${text}`), ...Array.from(missing, (text) => `missing ${text}`)];
}

export type EpisodeMatcher = (listed: ListedEpisode, received: ReceivedEpisode) => boolean;

function isSameEpisode(a: Episode, b: Episode): boolean {
  return episodeText(a) === episodeText(b);
}

/** Call it when nothing is undelivered. The caller decides whether the episodes listed as paused were paused. */
export function checkDeliveries(
  site: AlertSite,
  rule: string,
  history: readonly ListedEpisode[],
  matches: EpisodeMatcher = isSameEpisode,
): void {
  const violation = (text: string): Violation => new Violation("the history says what was sent", `${rule}: ${text}`);
  const received = site.inbox.episodesOf(rule);
  const { delivered = [], skipped = [], ...others } = Object.groupBy(history, ({ delivery }) => delivery);
  for (const delivery of Object.keys(others))
    if (delivery !== "paused") throw violation(`${others[delivery]?.map(episodeText).join()} is ${delivery}`);
  for (const listed of delivered)
    if (!received.some((episode) => matches(listed, episode))) throw violation(`${episodeText(listed)} did not arrive`);
  for (const episode of received)
    if (!delivered.some((listed) => matches(listed, episode)))
      throw violation(`${episodeText(episode)} is not listed as delivered`);
  const counted = site.stateOf(rule)?.skippedEpisodes;
  if (skipped.length !== counted) throw violation(`${skipped.length} are listed as skipped, but ${counted} counted`);
  for (const episode of skipped)
    if (!delivered.some(({ device, startsAtMs }) => device === episode.device && startsAtMs < episode.startsAtMs))
      throw violation(`${episodeText(episode)} was skipped, but follows no delivered episode`);
  site.coverage.add("history row compared", history.length);
}
