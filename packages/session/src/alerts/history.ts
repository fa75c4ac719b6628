/* Implements SHOW ALERT HISTORY. */
import {
  type EpisodeRecord,
  type Evicted,
  isUndelivered,
  mergeEvicted,
  type RuleHistory,
  recordOf,
  type StoredRule,
} from "@ringtide/cluster";
import { counted, listed, Pacer } from "@ringtide/common";
import { plainNote, type ResultSet, warningNote } from "@ringtide/query";
import { formatTimestamp } from "@ringtide/sql";
import { DataType } from "@ringtide/tsfile";
import type { StatementOf } from "../access/needs.ts";
import type { StoredQueryAccess } from "../access/stored-queries.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { Session } from "../session.ts";
import { showRows } from "../show-rows.ts";
import { instanceText, pairsText, pathsOfInstance } from "./instances.ts";

const MAX_LISTED = 10;

interface Row {
  readonly name: string;
  readonly start: bigint;
  readonly episode: EpisodeRecord;
}

type FormatTime = (ticks: string) => string;

export async function showHistory(
  { cluster, clock, precision }: SessionServiceOptions,
  access: StoredQueryAccess<StoredRule>,
  session: Session,
  statement: StatementOf<"showAlertHistory">,
): Promise<ResultSet> {
  const { alertHistory, alertRules } = cluster.metaState;
  const histories = [...(alertHistory?.rules ?? []), ...alertRules.map(currentEpisodes)].filter(
    ({ order }) => statement.name === undefined || order.name === statement.name,
  );
  const pacer = new Pacer(clock);
  const rows: Row[] = [];
  const hidden = new Set<string>();
  const evicted = new Map<string, Evicted>();
  for (const history of histories) {
    if (pacer.isDue) await pacer.pace();
    const { name } = history.order;
    if (!access.maySee(session, history)) {
      hidden.add(name);
      continue;
    }
    const mayRead = access.instanceFilter(session, history);
    for (const episode of history.episodes) {
      if (mayRead(episode.startsAt, pathsOfInstance(episode)))
        rows.push({ name, start: BigInt(episode.startsAt), episode });
      else hidden.add(name);
    }
    if (history.evicted !== undefined) evicted.set(name, mergeEvicted(evicted.get(name), history.evicted));
  }
  const time: FormatTime = (ticks) => formatTimestamp(BigInt(ticks), precision, session.zone);
  const notes = evictionNotes(evicted, alertHistory?.evicted, time).map(plainNote);
  if (statement.name !== undefined && histories.length === 0)
    notes.push(plainNote(`there is no alert ${statement.name}, and no history of one`));
  if (hidden.size > 0)
    notes.push(
      plainNote(
        `episodes of ${counted(hidden.size, "alert")} are hidden: you need READ_TIMESERIES on the paths, and for alerts of other users MONITOR or DROP_CONTINUOUS_QUERY`,
      ),
    );
  if (!cluster.metaFreshness.hearsMajority)
    notes.push(warningNote(`node ${cluster.self} cannot reach a majority of the nodes, so this list may be outdated`));
  return { ...resultOf(rows.sort(latestFirst).slice(0, statement.limit), time), notes };
}

/** Returns the episodes that are firing, or whose end is not delivered yet. */
function currentEpisodes(rule: StoredRule): RuleHistory {
  const { alert } = rule;
  const episodes = alert.episodes
    .filter(({ isCopy }) => isCopy !== true)
    .map((one) => recordOf(one, alert, isUndelivered(one) ? "pending" : "delivered"));
  return { ...rule, episodes };
}

function latestFirst(a: Row, b: Row): number {
  if (a.start !== b.start) return a.start > b.start ? -1 : 1;
  if (a.name !== b.name) return a.name < b.name ? -1 : 1;
  return a.episode.key < b.episode.key ? -1 : 1;
}

function evictionNotes(byRule: ReadonlyMap<string, Evicted>, others: Evicted | undefined, time: FormatTime): string[] {
  const describe = ({ episodes, until }: Evicted, of: string): string =>
    `${counted(episodes, "episode")} of ${of} up to ${time(until)}`;
  const texts = Array.from(byRule, ([name, evicted]) => describe(evicted, `alert ${name}`));
  if (others !== undefined) texts.unshift(describe(others, "rules whose history is no longer kept"));
  return texts.length === 0 ? [] : [`the history has reached a limit, and has evicted ${listed(texts, MAX_LISTED)}`];
}

function resultOf(rows: readonly Row[], time: FormatTime): ResultSet {
  const column = (name: string, of: (episode: EpisodeRecord) => string | undefined) =>
    [name, DataType.TEXT, rows.map(({ episode }) => of(episode))] as const;
  return showRows(
    ["name", DataType.TEXT, rows.map(({ name }) => name)],
    column("instance", instanceText),
    column("start", ({ startsAt }) => time(startsAt)),
    column("end", ({ end }) => end && time(end.at)),
    column("values", ({ values }) => pairsText(values, " = ")),
    column("end values", ({ end }) => end?.values && pairsText(end.values, " = ")),
    column("reason", ({ end }) => end?.reason),
    column("delivery", ({ delivery }) => delivery),
  );
}
