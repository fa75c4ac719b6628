import { groupName, RingtideError, sleep } from "@ringtide/common";
import { withDeadline } from "../workload/deadline.ts";
import type { BesidesOptions } from "./besides.ts";
import { Violation } from "./checks/violation.ts";
import type { Scene } from "./faults/fault.ts";

interface ComparisonsOptions extends Pick<BesidesOptions, "clock" | "random" | "stop"> {
  readonly scene: Pick<Scene, "cluster" | "differences" | "count">;
}

const ALL_GROUPS_MS = 15_000;
/** A deadline is needed because the node that runs the comparison may die. */
const ANSWER_MS = ALL_GROUPS_MS + 5000;
/** Average pause between two comparisons. */
const THINK_MS = 500;

/**
 * Has nodes compare the replicas of each group repeatedly until `stop` is aborted. Replicas may fail to respond, but
 * may differ only where a fault has injected a difference.
 */
export async function compareConstantly({ scene, clock, random, stop }: ComparisonsOptions): Promise<void> {
  const { cluster, differences, count } = scene;
  while (!stop.aborted) {
    const running = cluster.nodes.flatMap(({ node }) => node?.cluster ?? []);
    if (running.length > 0) {
      const { comparison } = random.pick(running);
      try {
        const compared = await withDeadline(clock, ANSWER_MS, () => comparison.all(() => true, ALL_GROUPS_MS));
        for (const [group, { index, replicas }] of compared) {
          const standings = Array.from(replicas);
          if (standings.some(([, { is }]) => is === "differs") && !differences.hadAny(group))
            throw new Violation(
              "equal content at one log position",
              `${groupName(group)} at ${index}: ${JSON.stringify(standings)}`,
            );
          if (standings.every(([, { is }]) => is === "agrees")) count("replicas compared");
        }
      } catch (error) {
        if (!(error instanceof RingtideError)) throw error;
      }
    }
    await sleep(clock, random.between(0, 2 * THINK_MS), stop).catch(() => undefined);
  }
}
