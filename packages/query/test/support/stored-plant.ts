import { Deadline } from "@ringtide/common";
import { executeQuery, type QueryStatement } from "@ringtide/query";
import { parse } from "@ringtide/sql";
import type { Dice } from "@ringtide/testkit/sql-model/dice";
import { PLANT, type Plant } from "@ringtide/testkit/sql-model/held/random-plant";
import { eraOf } from "@ringtide/tsfile";
import { decodeFragment, encodeFragment } from "../../src/wire/fragment.ts";
import type { Engines } from "./engines.ts";
import { FailingCluster } from "./failing-cluster.ts";
import { pathOf } from "./naive-reader.ts";
import { collect, type ResultRow, TestCluster } from "./test-cluster.ts";

/* Stores a random plant in real engines, and queries it in ways that must all give the same result. */

export async function storePlant(engines: Engines, plant: Plant): Promise<void> {
  for (const one of plant.series) {
    const definition = { path: pathOf(one), type: one.type, encoding: "PLAIN", compression: "SNAPPY" };
    engines.apply(engines.engineOf(one.device), { kind: "createSeries", series: [definition] });
  }
  for (const event of plant.history) {
    if (event.kind === "write") {
      for (const points of Map.groupBy(event.series.points, ({ time }) => eraOf(time)).values())
        engines.insertPoints({ ...event.series, points });
    } else if (event.kind === "delete") {
      const { series, from, to } = event;
      engines.apply(engines.engineOf(series.device), { kind: "deleteData", patterns: [pathOf(series)], from, to });
    } else await engines[event.kind]();
  }
}

function withReplicaMemory(cluster: TestCluster, maxMemoryBytes: number): TestCluster {
  const run = cluster.run.bind(cluster);
  cluster.run = (group, fragment, options) =>
    run(group, encodeFragment({ ...decodeFragment(fragment), maxMemoryBytes }), options);
  return cluster;
}

export const VARIANTS = [
  "as planned",
  "on the coordinator",
  "on threads",
  "in passes",
  "failing",
  "failing in small batches",
] as const;
/** Only levels and GROUP BY TAGS can be streamed, as they are for a large fleet. */
export type Variant = (typeof VARIANTS)[number] | "streamed";

/** Little memory also makes the messages small, so that a replica fails within a partition. */
export function hasLittleMemory(variant: Variant): boolean {
  return variant === "in passes" || variant === "failing";
}

export function plantCluster(dice: Dice, engines: Engines, plant: Plant, variant: Variant): TestCluster {
  let cluster = new TestCluster(engines.engines, [PLANT]);
  if (variant === "failing in small batches") {
    const series = plant.series.map((one) => {
      const machine = plant.machines.find(({ device }) => device === one.device);
      return { ...one, points: machine?.points.get(one.measurement) ?? [] };
    });
    cluster = TestCluster.naive(series, [PLANT], 1 + dice.below(6));
  }
  if (variant.startsWith("failing"))
    cluster = new FailingCluster(cluster, (failures) => (failures < 4 ? 1 + dice.below(5) : Number.POSITIVE_INFINITY));
  if (plant.expiredBefore !== undefined) cluster.expiredNow = [{ path: PLANT, from: plant.expiredBefore }];
  cluster.computesHere = variant === "on the coordinator";
  return hasLittleMemory(variant) ? withReplicaMemory(cluster, 16_000 + dice.below(30_000)) : cluster;
}

export async function queryPlant(
  cluster: TestCluster,
  { now, precision, zone }: Pick<Plant, "now" | "precision" | "zone">,
  sql: string,
  isStreamed = false,
): Promise<ResultRow[]> {
  const result = await executeQuery(parse(sql, { precision, zone }) as QueryStatement, cluster, {
    now,
    precision,
    zone,
    maxMemoryBytes: cluster.maxMemoryBytes,
    deadline: new Deadline(cluster.clock, 1000),
    signal: new AbortController().signal,
    computesHere: cluster.computesHere,
    maxFleetColumns: isStreamed ? 0 : undefined,
  });
  return await collect(result);
}
