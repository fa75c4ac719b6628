import { killNode, restartNode } from "@ringtide/cli";
import { round } from "./figures.ts";
import type { Target } from "./target.ts";
import { rssMb } from "./usage.ts";

/** Kills and restarts a node. Returns the time until it serves again, and its memory at that point. */
export async function restart({ directory, nodes }: Target) {
  const [node] = nodes;
  if (node === undefined || directory === undefined) throw new Error("this benchmark must start its own cluster");
  await killNode(directory, node.number);
  const startedMs = performance.now();
  const { nodes: now } = await restartNode(directory, node.number);
  const seconds = round((performance.now() - startedMs) / 1000);
  return { seconds, rssMb: rssMb(now.find(({ number }) => number === node.number)?.pid ?? 0) };
}
