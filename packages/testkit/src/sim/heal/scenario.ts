import { Violation } from "../checks/violation.ts";
import { RECOVERY_LIMIT_MS } from "../plain-cluster.ts";
import type { SeedContext } from "../run-seed.ts";
import { clientAddress } from "../sim-config.ts";
import type { SimNode } from "../sim-node.ts";
import { DEAD_AFTER_MS, HealingCluster, OVERDUE_MS } from "./healing-cluster.ts";

/** Consecutive seeds take these in turn. */
const STORIES = [
  { name: "two nodes die", nodes: 5, run: twoNodesDie },
  { name: "the target of a move dies", nodes: 5, run: targetDies },
  { name: "broken links", nodes: 4, run: brokenLinks },
  { name: "planned work", nodes: 4, run: plannedWork },
  { name: "a node keeps failing", nodes: 4, run: keepsFailing },
  { name: "two of five nodes are cut off", nodes: 5, run: cutOff },
  { name: "half the nodes are cut off", nodes: 6, run: cutOff },
] as const;

const DAY_MS = 86_400_000;

/** Checks that dead nodes are replaced, and no others. */
export async function runHeal(context: SeedContext): Promise<number> {
  const story = STORIES[(context.seed - 1) % STORIES.length] as (typeof STORIES)[number];
  context.describe(story.name);
  const healing = new HealingCluster(context, story.nodes);
  await healing.start();
  await story.run(healing);
  await healing.finish();
  context.coverage.add(story.name);
  return healing.writers.acknowledged.length;
}

async function twoNodesDie(healing: HealingCluster): Promise<void> {
  const { cluster, contact, random } = healing;
  for (const node of healing.others.slice(0, 2)) {
    healing.fail(node);
    await healing.run(3000);
    await healing.requireNotice(node, "will be marked as dead in about");
    await healing.untilReplaced(node);
    await healing.requireNotice(node, "all its replicas have been replaced");
  }
  if (random.chance(0.5)) {
    // The dead nodes then return with replicas from before a split.
    await cluster.runFor(
      healing.view.coordinator.writeMeta(undefined, { kind: "splitGroups", parts: 2 }),
      RECOVERY_LIMIT_MS,
    );
    await healing.run(5000);
  }
  // After a restart, a node has never heard the dead ones.
  contact.losePower();
  contact.start();
  await healing.run(4000);
  healing.fail(healing.others[2] as SimNode);
  await healing.run(4000);
  if (healing.view.isIsolated || healing.view.time.agreedMs === undefined)
    throw new Violation("dead nodes do not count toward a majority", `${contact.name} has none with 2 of 3 nodes`);
  const { session } = await cluster.runFor(
    cluster.connect({ addresses: [clientAddress(contact.name)] }),
    RECOVERY_LIMIT_MS,
  );
  // These statements wait for all live nodes.
  for (const sql of [
    "SET SYSTEM TO READONLY",
    "SET SYSTEM TO WRITABLE",
    "CREATE DATABASE root.x",
    "DROP DATABASE root.x",
  ])
    await cluster.runFor(session.execute(sql), RECOVERY_LIMIT_MS);
  await cluster.runFor(session.close(), RECOVERY_LIMIT_MS);
}

async function targetDies(healing: HealingCluster): Promise<void> {
  const leaving = healing.others[0] as SimNode;
  const isTarget = (node: SimNode): boolean =>
    healing.view.metaState.table.groups.some(
      ({ members, wanted }) => wanted?.includes(healing.idOf(node)) && !members.includes(healing.idOf(node)),
    );
  await healing.operate({ do: "remove", node: healing.idOf(leaving) });
  await healing.cluster.runUntil(() => healing.others.some(isTarget), RECOVERY_LIMIT_MS, "a move starts");
  const target = healing.others.find(isTarget) as SimNode;
  healing.fail(target);
  if (healing.random.chance(0.3)) {
    await healing.run(3000);
    await healing.operate({ do: "remove", node: healing.idOf(target) });
  }
  await healing.untilReplaced(target);
}

/** Every node loses one link, so whichever leads the meta group does not hear one running node. */
async function brokenLinks(healing: HealingCluster): Promise<void> {
  const [a, b, c] = healing.others as [SimNode, SimNode, SimNode];
  const repairs = [cut(healing, [healing.contact], [a]), cut(healing, [b], [c])];
  await healing.run(OVERDUE_MS);
  healing.requireNoChange("while a majority hears every node");
  await healing.requireNotice(a, "no majority of the nodes reports it as silent");
  for (const repair of repairs) repair();
  await healing.run(5000);
}

async function plannedWork(healing: HealingCluster): Promise<void> {
  for (const node of healing.cluster.nodes) {
    node.stop();
    await healing.until("a node stops", () => (node.state === "off" ? undefined : node.state));
    await healing.run(DEAD_AFTER_MS / 2);
    node.start();
    await healing.run(2000);
  }
  healing.requireNoChange("during a rolling restart");

  const node = healing.others.find((other) => other !== healing.metaLeader) as SimNode;
  // Neither the node that begins the maintenance nor the one that ends it may trust its own clock.
  healing.contact.machine.process?.clock.jumpWall(-DAY_MS);
  await healing.run(1000);
  await healing.operate({ do: "maintenance", node: healing.idOf(node), forMs: OVERDUE_MS + 4000 });
  healing.contact.machine.process?.clock.jumpWall(DAY_MS);
  healing.metaLeader.machine.process?.clock.jumpWall(DAY_MS);
  healing.fail(node);
  await healing.run(OVERDUE_MS);
  healing.requireNoChange("in maintenance");
  await healing.requireNotice(node, "is in maintenance");

  await healing.operate({ do: "pause", isPaused: true });
  await healing.run(6000);
  healing.requireNoChange("while moves are paused");
  await healing.requireNotice(node, "because moves are paused");
  await healing.operate({ do: "pause", isPaused: false });
  await healing.untilReplaced(node);
}

async function keepsFailing(healing: HealingCluster): Promise<void> {
  const node = healing.others[0] as SimNode;
  const id = healing.idOf(node);
  const replicas = healing.view.metaState.table.groups.filter(({ members }) => members.includes(id)).length;
  const comeAndGo = async (times: number, downMs: number, upMs: number): Promise<void> => {
    for (let i = 0; i < times; i++) {
      healing.fail(node);
      await healing.run(downMs);
      healing.revive(node);
      await healing.run(upMs);
    }
  };
  await comeAndGo(3, DEAD_AFTER_MS - 1000, 3000);
  healing.requireNoChange("for outages shorter than the timeout");
  await comeAndGo(4, OVERDUE_MS, 8000);
  // The replicas leave, come back once, and leave again. Without probation, they would move eight times.
  if (healing.marks < 4 || healing.copies < replicas || healing.copies > 3 * replicas)
    throw new Violation(
      "a node that keeps failing causes a bounded amount of copying",
      `${healing.copies} copies of its ${replicas} replicas after ${healing.marks} deaths`,
    );
  await healing.requireNotice(node, "has been dead 4 times");
  await healing.operate({ do: "maintenance", node: id });
}

async function cutOff(healing: HealingCluster): Promise<void> {
  const { nodes } = healing.cluster;
  const far = healing.others.slice(0, Math.floor(nodes.length / 2));
  const near = nodes.filter((node) => !far.includes(node));
  const repairs = far.map((node) => cut(healing, [node], near));
  await healing.run(OVERDUE_MS);
  await healing.requireNotice(far[0] as SimNode, "more than a third of the nodes are silent");
  // The last node to return has been silent for longer than the timeout, and is by then the only silent one.
  for (const repair of repairs) {
    repair();
    await healing.run(1000);
  }
  await healing.run(DEAD_AFTER_MS);
  healing.requireNoChange("when more than a third of the nodes are cut off");
}

/** Cuts the links between two sets of nodes, and returns a function that repairs them. */
function cut({ cluster }: HealingCluster, some: readonly SimNode[], others: readonly SimNode[]): () => void {
  const { network } = cluster.world;
  const pairs = some.flatMap((one) => others.map((other) => [one.name, other.name] as const));
  for (const [one, other] of pairs) network.partition([one], [other]);
  return () => {
    for (const [one, other] of pairs) {
      network.heal(one, other);
      network.heal(other, one);
    }
  };
}
