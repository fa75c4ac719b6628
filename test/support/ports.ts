import { choosePorts, type NodePorts } from "@ringtide/cli";
import { RingtideError } from "@ringtide/common";

const FIRST = 20_000;
const SHARES = 8;
const SHARE_PORTS = 1500;
const ATTEMPTS = 100;
/** Counts from 1 to the number of workers. */
const WORKER = Number(process.env["VITEST_POOL_ID"] ?? 1);
/** Goes round the share. Ports that were just chosen look free until their nodes have started. */
let next = Math.floor(Math.random() * SHARE_PORTS);

/**
 * Ports for nodes that a test starts. Each worker of a run has its own share of them, because the ports of a node that is
 * down look free to the tests beside it.
 */
export async function portsFor(nodes: number): Promise<NodePorts[]> {
  const first = FIRST + ((WORKER - 1) % SHARES) * SHARE_PORTS;
  const span = nodes * 8;
  for (let attempt = 1; ; attempt++) {
    const offset = next + span > SHARE_PORTS ? 0 : next;
    next = offset + span;
    try {
      return await choosePorts(nodes, first + offset);
    } catch (error) {
      if (attempt === ATTEMPTS || !(error instanceof RingtideError && error.code === "ADDRESS_IN_USE")) throw error;
    }
  }
}
