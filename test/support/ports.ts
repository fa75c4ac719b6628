import { choosePorts, type NodePorts } from "@ringtide/cli";
import { freePorts } from "@ringtide/testkit/testing";

const PORTS_PER_NODE = 8;

/** Ports for nodes that a test starts, laid out as `local-cluster.sh --base-port` does. */
export async function portsFor(nodes: number): Promise<NodePorts[]> {
  return choosePorts(nodes, await freePorts(nodes * PORTS_PER_NODE));
}
