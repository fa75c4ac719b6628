/* Situations that random faults are unlikely to produce. */

import { sleep } from "@ringtide/common";
import { Violation } from "../checks/violation.ts";
import { insertsInto } from "../continuous/runner-faults.ts";
import { settle } from "../plain-cluster.ts";
import type { AlertSite } from "./alert-site.ts";

const HOT = "WHEN max_value(t) > 90 OVER 2s EVERY 1s";
/** More than the run slots of a node. */
const BLOCKERS = 3;

/** A node pauses before it commits an episode. The reading is then corrected, and the rule moves to another node. */
export async function lateCommit(site: AlertSite): Promise<void> {
  const { cluster, inbox } = site;
  await site.insert("root.plant.oven", 20);
  await site.execute(`CREATE ALERT hot ON root.plant.* ${HOT} NOTIFY healthy`);
  await cluster.run(site.random.between(2000, 3000));
  const [runner] = site.runnersOf("hot");
  const process = runner?.machine.process;
  if (runner?.node === undefined || process === undefined) throw new Violation("a rule is assigned", "hot has no node");
  const { coordinator } = runner.node.cluster;
  const writeMeta = coordinator.writeMeta.bind(coordinator);
  const corrected = Promise.withResolvers<void>();
  let isCommitting = false;
  coordinator.writeMeta = async (request, command) => {
    if (command.kind === "changeAlert" && !isCommitting) {
      isCommitting = true;
      await corrected.promise;
      await sleep(process.clock, 0);
    }
    return writeMeta(request, command);
  };
  const glitchMs = site.wallMs;
  await site.insert("root.plant.oven", 999, glitchMs);
  await site.until("a hot device fires", () => isCommitting);
  await site.insert("root.plant.oven", 20, glitchMs);
  runner.pause();
  corrected.resolve();
  await site.until("a rule moves away from a paused node", () => site.runnersOf("hot").length > 1);
  await cluster.run(site.random.between(0, 3000));
  runner.resume();
  await cluster.run(5000);
  if (inbox.episodesOf("hot").length > 0)
    throw new Violation("a replaced node changes no instance", JSON.stringify(inbox.episodesOf("hot")));
  site.coverage.add("late commit refused");
}

/** On a single node, receivers and continuous queries hang. Another rule must still notify on time. */
export async function busyNode(site: AlertSite): Promise<void> {
  const { cluster, inbox } = site;
  const data = cluster.node(0).node?.cluster.data;
  if (data === undefined) throw new Error("the node is not running");
  const write = data.write.bind(data);
  let hangingRuns = 0;
  data.write = (what, request) => {
    if (!insertsInto(what, "root.slow")) return write(what, request);
    hangingRuns++;
    return new Promise(() => undefined);
  };
  await site.insert("root.plant.oven", 20);
  await site.insert("root.other.oven", 99, site.wallMs + 2000);
  await site.execute(`CREATE ALERT hot ON root.plant.* ${HOT} NOTIFY healthy`);
  for (let i = 0; i < BLOCKERS; i++) {
    await site.execute(`CREATE ALERT blocked${i} ON root.other.* ${HOT} NOTIFY hanging`);
    await site.execute(
      `CREATE CQ slow${i} BEGIN SELECT sum(t) INTO root.slow.d${i}.t FROM root.other.oven GROUP BY (1s) END`,
    );
  }
  await site.until("continuous queries run", () => hangingRuns >= 2);
  for (let count = 1; count <= 5; count++) {
    await cluster.run(site.random.between(1000, 4000));
    await site.insert(`root.plant.d${count}`, 99);
    await site.until("no rule waits for others", () => inbox.episodesOf("hot").length === count, 2000);
  }
  site.coverage.add("busy node");
}

/** The cluster is off for an hour. One sensor returns a while after it, and the other does not. */
export async function longShutdown(site: AlertSite): Promise<void> {
  const { cluster, inbox, random } = site;
  const conditions = { quiet: "SILENT(*)", mixed: "SILENT(t) OR max_value(t) > 90" };
  for (const device of ["returning", "lost"]) await site.insert(`root.plant.${device}`, 20);
  for (const [name, condition] of Object.entries(conditions))
    await site.execute(`CREATE ALERT ${name} ON root.plant.* WHEN ${condition} OVER 40s EVERY 20s NOTIFY healthy`);
  await cluster.run(random.between(0, 25_000));
  for (const node of cluster.nodes) node[random.pick(["stop", "losePower"] as const)]();
  await cluster.run(3_600_000);
  const returnMs = site.wallMs + random.between(25_000, 35_000);
  await settle(cluster);
  // The next node must know that sensors still have time to return.
  await cluster.run(random.between(0, 15_000));
  if (random.chance(0.5)) site.runnersOf("quiet")[0]?.kill();
  await cluster.run(Math.max(0, returnMs - site.wallMs));
  const firing = () => Object.keys(conditions).flatMap((name) => inbox.episodesOf(name).map(({ device }) => device));
  for (let i = 0; i < 12 && firing().length < 2; i++) {
    await site.insert("root.plant.returning", 20);
    await cluster.run(5000);
  }
  if (firing().join() !== "root.plant.lost,root.plant.lost")
    throw new Violation("after a shutdown, only sensors that stay silent fire", `fired: ${firing().join()}`);
  site.coverage.add("shutdown of an hour");
}
