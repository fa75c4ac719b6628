/** The figures that both the benchmarks page and the READMEs show. Each list is in the order of `SYSTEMS`. */
import { percentile } from "../../bench/support/figures.ts";
import { DATABASES } from "../../bench/support/published-parts.ts";
import { figureOf, type Published } from "./published.ts";

export const SYSTEMS = ["Ringtide", "InfluxDB", "VictoriaMetrics", "QuestDB"] as const;
export const FLEET_HOSTS = 40_000;
export const LINES_HOSTS = 4000;
export const HISTORY_POINTS = 1e8;

export type Compared = (number | undefined)[];

/** Ringtide ran beside each peer, so its figure is the median of these runs. */
export function ofTablets(run: Published, figure: string): Compared {
  const peers = DATABASES.filter((peer) => !(peer === "victoria-metrics" && figure === "filter, ms"));
  const of = (peer: string, side: string) => figureOf(run, "peers", "peers", peer, "figures", figure, side, "median");
  const ours = peers.map((peer) => of(peer, "ours"));
  return [percentile(ours, 0.5), ...DATABASES.map((peer) => (peers.includes(peer) ? of(peer, "theirs") : undefined))];
}

export const ofLines = (run: Published, figure: string): number[] =>
  SYSTEMS.map((system) => figureOf(run, "lines", LINES_HOSTS, system, figure));

/** Only Ringtide and InfluxDB have figures. */
export const ofInfluxQl = (run: Published, query: string): number[] =>
  ["Ringtide, InfluxQL", "InfluxDB"].map((system) => figureOf(run, "influxql", LINES_HOSTS, "queries", query, system));

export const ofFleetLoad = (run: Published, figure: string): Compared =>
  SYSTEMS.map((system) =>
    system === "InfluxDB" ? undefined : figureOf(run, "fleet", FLEET_HOSTS, "load", system, figure),
  );

export function ofFleetQuery(run: Published, query: string): Compared {
  const isRun = (system: string) =>
    system !== "InfluxDB" && !(system === "VictoriaMetrics" && query.startsWith("high-cpu"));
  return SYSTEMS.map((system) =>
    isRun(system) ? figureOf(run, "fleet", FLEET_HOSTS, "queries", query, system) : undefined,
  );
}
