/* The reports that the console polls. They are computed on request only, and shared among all viewers. */

import { VERSION } from "@ringtide/common";
import type { ConsoleReports } from "@ringtide/proto";
import { type ClusterFacts, collectFacts, type Sample } from "../operator/facts.ts";
import { protocolsReport } from "../operator/protocols.ts";
import { queriesReport } from "../operator/queries.ts";
import { usageReport } from "../operator/usage.ts";
import type { Serving } from "../readiness.ts";
import { Shared } from "../shared.ts";
import type { ConsoleCall } from "./call.ts";
import { ClusterReports } from "./cluster.ts";
import { ClusterHistory } from "./history.ts";
import { tasksReport } from "./tasks.ts";

type Name = keyof ConsoleReports;
type Reports = Readonly<Record<Name, () => Promise<Uint8Array>>>;

const NAMES: readonly Name[] = ["cluster", "history", "usage", "queries", "tasks", "protocols"];
/**
 * A sample asks every node for its status, which is most of the console's cost. This is no longer than the interval of
 * the pages, so a single viewer gets new figures each time.
 */
const SHARED_MS = 2000;
/** A canceled query should leave the list soon. */
const QUERIES_MS = 1000;
/** The history changes only every 10 s, and each node sends all of it. */
const HISTORY_MS = 5000;
const USAGE_MS = 10_000;
/** The same as for a node's status. */
const JOB_TIMEOUT_MS = 1000;

export function reportCalls(): readonly ConsoleCall[] {
  let reports: Reports | undefined;
  return NAMES.map((name) => ({
    name,
    method: "GET",
    needs: [{ privilege: "MONITOR" }],
    answer({ serving }) {
      reports ??= reportsOf(serving);
      return reports[name]();
    },
  }));
}

function reportsOf(serving: Serving): Reports {
  const { cluster, clock } = serving;
  const samples = new Shared<Sample>(clock, SHARED_MS, async () => ({
    atMs: clock.monotonicMs(),
    facts: await collectFacts(cluster),
  }));
  const jobs = new Shared(clock, SHARED_MS, () => cluster.jobs.parts(JOB_TIMEOUT_MS));
  const clusterReports = new ClusterReports(serving);
  const history = new ClusterHistory();

  const shared = (maxAgeMs: number, load: () => Promise<object>) => {
    const json = new Shared(clock, maxAgeMs, () => load().then(encoded));
    return () => json.get();
  };
  // These expire with their sample. A lifetime of their own would add to its age.
  const perSample = (compute: (sample: Sample) => Promise<object>) => {
    const known = new WeakMap<Sample, Promise<Uint8Array>>();
    return async () => {
      const sample = await samples.get();
      const json = known.get(sample) ?? compute(sample).then(encoded);
      known.set(sample, json);
      return json;
    };
  };
  const tasks = perSample(async ({ facts }) => tasksReport(serving, facts, await jobs.get()));
  return {
    cluster: perSample((sample) => clusterReports.of(sample)),
    protocols: perSample(async ({ facts }) => ({
      ...protocolsReport(facts, { withClientPorts: true }),
      ...(lacksUnits(facts) && { lacksUnits: true }),
    })),
    // Both requests start at once, so that a silent node delays the report only once.
    tasks: async () => (await Promise.all([tasks(), jobs.get()]))[0],
    history: shared(HISTORY_MS, async () => history.update(await cluster.histories(), clock.monotonicMs())),
    queries: shared(QUERIES_MS, () => queriesReport(serving)),
    usage: shared(USAGE_MS, () => usageReport(serving)),
  };
}

function encoded(report: object): Uint8Array {
  return Buffer.from(JSON.stringify(report));
}

/** Release 0.6.0 adds up rejected points, lines and requests. */
function lacksUnits({ statuses }: ClusterFacts): boolean {
  return statuses
    .values()
    .some((status) => status?.version !== VERSION && status?.protocols?.some(({ refused }) => refused.length > 0));
}
