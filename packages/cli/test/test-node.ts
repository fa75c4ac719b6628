import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type Session } from "@ringtide/client";
import { freePorts } from "@ringtide/testkit/testing";
import { destroyCluster, startCluster } from "../src/index.ts";

/** The number of ports that a local node uses, starting at the base port. */
export const PORTS_PER_NODE = 8;

export function temporaryDirectory(): string {
  return mkdtempSync(join(tmpdir(), "ringtide-cli-"));
}

/** A real node in a temporary directory, and a session with it. */
export interface TestNode {
  readonly session: Session;
  end(): Promise<void>;
}

export async function startTestNode(): Promise<TestNode> {
  const directory = temporaryDirectory();
  const basePort = await freePorts(PORTS_PER_NODE);
  const state = await startCluster({ directory, nodes: 1, replicas: 1, basePort, flags: {} });
  const session = await connect({ addresses: state.nodes.map((node) => node.rpc) });
  return {
    session,
    end: async () => {
      await session.close();
      await destroyCluster(directory);
    },
  };
}
