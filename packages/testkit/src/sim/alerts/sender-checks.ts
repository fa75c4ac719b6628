/* Checks that each hot reading of the senders has fired, or that SHOW ALERTS says why it may not have. */

import { Violation } from "../checks/violation.ts";
import type { AlertSite } from "./alert-site.ts";
import { checkDeliveries, episodeText, type ListedEpisode, readHistory } from "./history.ts";
import { HOT } from "./plant-model.ts";
import { FIELD_RULE, type Reading, type Sender, SPARSE_RULE } from "./senders.ts";

const { name: RULE, overMs: OVER_MS, everyMs: EVERY_MS } = FIELD_RULE;

interface BlindReport {
  readonly text: string;
  readonly checkedSinceMs: number;
}

async function readReport(site: AlertSite, rule: string): Promise<BlindReport> {
  const row = (await site.query("SHOW ALERTS")).find(({ name }) => name === rule);
  return { text: row?.["blind spots"] ?? "", checkedSinceMs: Date.parse(row?.["checked since"] ?? "") };
}

interface RuleTimes {
  /** The rule was created no earlier. */
  readonly createdMs: number;
  /** Its pause began between these two times. */
  readonly pauseMs: number;
  readonly pausedMs: number;
  readonly untilMs: number;
}

export async function checkSenders(site: AlertSite, senders: readonly Sender[], times: RuleTimes): Promise<void> {
  const { createdMs, pauseMs, untilMs } = times;
  const history = await readHistory(site, RULE);
  checkDeliveries(site, RULE, history);
  const report = await readReport(site, RULE);
  for (const sender of senders) {
    const episodes = history.filter(({ device }) => device === sender.device);
    checkEpisodesAreTrue(site, sender, episodes);
    const unpaused = episodes.filter(({ delivery }) => delivery !== "paused");
    checkEndedPause(sender, unpaused, times);
    for (const reading of sender.readings) {
      // No window of the rule has a reading that is this old, even if it arrives on time.
      if (reading.value !== HOT || reading.timeMs + OVER_MS <= createdMs) continue;
      const isBeforePause = reading.timeMs + OVER_MS <= pauseMs;
      const candidates = isBeforePause ? unpaused : episodes;
      if (isBeforePause && reading.sentMs > pauseMs) site.coverage.add("earlier reading sent after a pause began");
      if (candidates.some((episode) => covers(episode, reading))) countFired(site, sender, reading);
      else if (!isBeforePause && reading.timeMs < untilMs && !isOnTime(reading) && !isEarly(reading))
        site.coverage.add("late reading from within a pause");
      else checkMissedReading(site, sender.device, reading, candidates, report);
    }
    if (!sender.readings.every(isOnTime)) continue;
    if (report.text.includes(sender.device))
      throw new Violation("a punctual device is not called blind", `${sender.device}: ${report.text}`);
    site.coverage.add("punctual device not reported");
  }
}

function countFired({ coverage }: AlertSite, { readings }: Sender, reading: Reading): void {
  coverage.add("hot reading fired");
  const isOutOfOrder = readings.some((other) => other.timeMs > reading.timeMs && other.acknowledgedMs < reading.sentMs);
  if (isOutOfOrder && !isOnTime(reading)) coverage.add("out-of-order reading fired");
}

function checkEndedPause({ readings }: Sender, sent: readonly ListedEpisode[], { pausedMs, untilMs }: RuleTimes): void {
  const unpaused = readings.filter(({ value, timeMs }) => value === HOT && (timeMs < pausedMs || timeMs >= untilMs));
  for (const episode of sent) {
    const isLate = episode.windowMs < episode.startsAtMs && episode.startsAtMs >= untilMs;
    if (isLate && !unpaused.some((reading) => isInWindow(reading, episode.windowMs)))
      throw new Violation("a late reading from within a pause is not sent", episodeText(episode));
  }
}

/** Two successive hot readings are further apart than FOR, so they must fire, or the rule must name their sender. */
export async function checkSparseSender(site: AlertSite, senders: readonly Sender[]): Promise<void> {
  const { name, devices } = SPARSE_RULE;
  const episodes = await readHistory(site, name);
  checkDeliveries(site, name, episodes);
  const report = await readReport(site, name);
  const readings = senders.flatMap(({ device, readings }) => (device === devices ? readings : []));
  for (const [index, second] of readings.entries()) {
    const first = readings[index - 1];
    if (first === undefined || ![first, second].every((one) => one.value === HOT && isOnTime(one))) continue;
    if (episodes.some((episode) => covers(episode, second))) site.coverage.add("sparse sender completed FOR");
    else if (report.text.includes(`${devices} (`)) site.coverage.add("sender too sparse for FOR reported");
    else if (first.timeMs <= report.checkedSinceMs) site.coverage.add("sparse sender before `checked since`");
    else throw new Violation("a sender that is too sparse for FOR is reported", JSON.stringify({ second, report }));
  }
}

function isEarly({ timeMs, sentMs }: Reading): boolean {
  return timeMs > sentMs + OVER_MS;
}

/** The manual promises that a run sees such a point. */
function isOnTime(reading: Reading): boolean {
  return !isEarly(reading) && reading.acknowledgedMs < reading.timeMs + OVER_MS - EVERY_MS;
}

function isInWindow({ timeMs }: Reading, endMs: number): boolean {
  return timeMs > endMs - OVER_MS && timeMs <= endMs;
}

/** True if the device was firing in a window that has the reading. */
function covers({ windowMs, endsAtMs = Number.POSITIVE_INFINITY }: ListedEpisode, reading: Reading): boolean {
  return !isEarly(reading) && windowMs < reading.timeMs + OVER_MS && reading.timeMs <= endsAtMs - EVERY_MS;
}

function checkEpisodesAreTrue({ coverage }: AlertSite, sender: Sender, episodes: readonly ListedEpisode[]): void {
  const unused = new Set(sender.readings.filter(({ value }) => value === HOT));
  for (const episode of episodes) {
    const cause = unused.values().find((reading) => isInWindow(reading, episode.windowMs));
    if (cause === undefined) throw new Violation("each episode has a hot reading of its own", episodeText(episode));
    unused.delete(cause);
    if (episode.windowMs < episode.startsAtMs) coverage.add("episode from late points");
  }
}

/** A batch starts at most one episode, so its other hot readings have none of their own. */
function coversBatch({ startsAtMs, endsAtMs = Number.POSITIVE_INFINITY }: ListedEpisode, reading: Reading): boolean {
  return startsAtMs <= reading.acknowledgedMs + EVERY_MS && endsAtMs >= reading.timeMs;
}

/**
 * A rule without a saved run has no position to continue from. After a restart, changes may also be too coarse to tell
 * a late reading from those that an episode has already covered.
 */
function mayBeUnknown({ timeMs, savedRunMs }: Reading, episodes: readonly ListedEpisode[]): boolean {
  return savedRunMs === 0 || episodes.some(({ endsAtMs = Number.POSITIVE_INFINITY }) => endsAtMs > timeMs);
}

function checkMissedReading(
  { coverage }: AlertSite,
  device: string,
  reading: Reading,
  episodes: readonly ListedEpisode[],
  report: BlindReport,
): void {
  const details = JSON.stringify({ device, reading, episodes, report });
  if (isOnTime(reading)) throw new Violation("a hot reading that is on time fires", details);
  // A device that is listed as "evaluated late" tells the operator that nothing was missed.
  const finding = report.text.split(`${device} (`)[1]?.split(")")[0] ?? "";
  if (isEarly(reading)) {
    if (!finding.endsWith("ahead")) throw new Violation("a clock that is ahead is reported", details);
    coverage.add("early reading reported");
  } else if (finding.endsWith("not fully evaluated")) coverage.add("late reading reported");
  else if (finding !== "" && episodes.some((episode) => coversBatch(episode, reading)))
    coverage.add("late reading in a batch that fired");
  else if (reading.sentMs <= report.checkedSinceMs && mayBeUnknown(reading, episodes))
    coverage.add("late reading before `checked since`");
  else throw new Violation("a hot reading fires, or its device is reported", details);
}
