import { choosePorts, type NodePorts } from "@ringtide/cli";
import { freePorts } from "@ringtide/testkit/testing";
import type { TestContext } from "vitest";

const PORTS_PER_NODE = 8;

/** Ports for nodes that a test starts, laid out as `local-cluster.sh --base-port` does. See `freePorts` for `test`. */
export async function portsFor(nodes: number, test?: TestContext): Promise<NodePorts[]> {
  return choosePorts(nodes, await freePorts(nodes * PORTS_PER_NODE, test));
}
