/** Measures the queries of `fleet` on all systems, and prints their CPU times with the ratios between them. */
import { cpuMsPerCall } from "../cpu-per-call.ts";
import { percentile, printColumns, short } from "../figures.ts";
import type { WatchedCluster } from "../watched-cluster.ts";
import type { Fleet } from "./data.ts";
import { measureHostLists } from "./influxql.ts";
import type { Writer } from "./live.ts";
import {
  askerOf,
  type Effort,
  measureAfterNewHost,
  measureFirstRuns,
  measureIdle,
  measureQuery,
  measureWarmUp,
  type Outcome,
} from "./measure.ts";
import type { FleetQuery, Language } from "./queries.ts";
import type { System } from "./system.ts";

export interface QueryOptions {
  readonly effort: Effort;
  readonly warmUp: number | undefined;
  /** Only the first language finds cold caches, so the others have no first runs. */
  readonly languages: readonly [Language, ...Language[]];
  readonly writer: Writer | undefined;
  readonly profileDirectory: string | undefined;
  readonly measuresMemory: boolean;
}

interface Row {
  readonly name: string;
  /** By system. The first system is Ringtide. */
  readonly outcomes: readonly Outcome[];
  /** Ringtide's warm runs of the same query, if this row has other runs. */
  readonly warm?: Outcome | undefined;
  readonly memoryMb?: number | undefined;
}

const isMeasured = (outcome: Outcome | undefined): outcome is readonly number[] => Array.isArray(outcome);

const medianOf = (cpuMs: readonly number[]): number => percentile(cpuMs, 0.5);

/** The median of the ratios within each round. */
function ratioOf(dividend: Outcome | undefined, divisor: Outcome | undefined): string {
  if (!isMeasured(dividend) || !isMeasured(divisor)) return "";
  return `${short(medianOf(dividend.map((cpuMs, turn) => cpuMs / (divisor[turn] as number))))}x`;
}

/** The median CPU time, and Ringtide's time divided by it. */
function cellOf(outcome: Outcome, ours: Outcome | undefined): string {
  if (!isMeasured(outcome)) return outcome;
  const ratio = outcome === ours ? "" : ratioOf(ours, outcome);
  return ratio === "" ? short(medianOf(outcome)) : `${short(medianOf(outcome))} (${ratio})`;
}

/** Prints a column for each system, followed by those of the other columns that have any figures. */
function printRows(heading: string, systems: readonly System[], rows: readonly Row[]): void {
  const bestPeerOf = ({ outcomes }: Row): Outcome | undefined =>
    outcomes
      .filter((_, i) => systems[i]?.role === "peer")
      .filter(isMeasured)
      .toSorted((a, b) => medianOf(a) - medianOf(b))[0];
  const toWarm = ({ outcomes: [ours], warm }: Row): string =>
    isMeasured(ours) && isMeasured(warm) ? `${short(medianOf(ours) / medianOf(warm))}x` : "";
  const columnOf = (title: string, cellIn: (row: Row) => string): string[] => [title, ...rows.map(cellIn)];
  const columns = [
    columnOf(heading, ({ name }) => name),
    ...systems.map(({ title }, i) => columnOf(title, ({ outcomes }) => cellOf(outcomes[i] as Outcome, outcomes[0]))),
    columnOf("/ best peer", (row) => ratioOf(row.outcomes[0], bestPeerOf(row))),
    columnOf("/ warm", toWarm),
    ...systems.flatMap(({ title, role }, i) =>
      role === "cluster" ? [columnOf(`${title} / first`, ({ outcomes }) => ratioOf(outcomes[i], outcomes[0]))] : [],
    ),
    columnOf("Ringtide, MB", ({ memoryMb }) => (memoryMb === undefined ? "" : short(memoryMb))),
  ].filter((column) => column.slice(1).some((cell) => cell !== ""));
  console.log();
  printColumns(Array.from({ length: rows.length + 1 }, (_, line) => columns.map((column) => column[line] as string)));
}

/** `cluster` is that of the first system. Returns the median CPU time in ms, by row and system. */
export async function compareFleetQueries(
  cluster: WatchedCluster,
  systems: readonly [System, ...System[]],
  fleet: Fleet,
  queries: readonly FleetQuery[],
  { effort, warmUp, languages, writer, profileDirectory, measuresMemory }: QueryOptions,
): Promise<object> {
  /** The profiler and the memory probe slow the nodes down, so they have their own runs. Returns the memory in MB. */
  const inspect = async (query: FleetQuery): Promise<number | undefined> => {
    const ask = askerOf(systems[0], fleet, query);
    if (profileDirectory !== undefined)
      await cluster.profile(
        profileDirectory,
        `${fleet.shape.name}-${fleet.hosts}-${query.name}-${query.language}`,
        () => cpuMsPerCall(cluster.pids, 2 * effort.cpuMs, ask),
      );
    if (!measuresMemory || query.hostCount !== undefined) return undefined;
    return Math.max(...(await cluster.watch("memory", ask))) / 1e6;
  };
  const rows: Row[] = [];
  if (warmUp !== undefined)
    for (const [name, outcomes] of await measureWarmUp(systems, fleet, languages[0], warmUp))
      rows.push({ name, outcomes });
  if (languages[0] === "influxql") await measureHostLists(systems, fleet);
  for (const language of languages)
    for (const query of queries.map((each) => ({ ...each, language }))) {
      const isFirst = language === languages[0];
      const name = isFirst ? query.name : `${query.name} in ${language}`;
      if (isFirst) rows.push({ name: `${name}, first runs`, outcomes: await measureFirstRuns(systems, fleet, query) });
      const outcomes = await measureQuery(systems, fleet, query, effort, writer);
      const [warm] = outcomes;
      rows.push({ name, outcomes, memoryMb: warm === "FAILED" ? undefined : await inspect(query) });
      if (writer === undefined || query.hostCount !== undefined) continue;
      const afterNewHost = await measureAfterNewHost(systems, fleet, query, effort.turns, writer);
      rows.push({ name: `${name}, after a new host`, outcomes: afterNewHost, warm });
    }
  rows.push({ name: "a second without requests", outcomes: await measureIdle(systems) });
  printRows(`${fleet.shape.name}, ${languages[0]}, CPU ms per query`, systems, rows);
  if (rows.some(({ outcomes }) => outcomes.includes("FAILED"))) process.exitCode = 1;
  else console.log(`every checked result is correct; ${fleet.currentHosts - fleet.hosts} hosts were added`);
  const mediansOf = ({ outcomes }: Row): object =>
    Object.fromEntries(outcomes.map((each, i) => [systems[i]?.title, isMeasured(each) ? medianOf(each) : each]));
  return Object.fromEntries(rows.map((row) => [row.name, mediansOf(row)]));
}
