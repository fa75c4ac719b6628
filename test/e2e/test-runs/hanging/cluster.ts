import { writeFileSync } from "node:fs";
import { it } from "vitest";
import { startTestCluster } from "../../../support/cluster.ts";

it("starts a node, reports it, and waits to be interrupted", async () => {
  const { directory, nodes } = await startTestCluster({ nodes: 1 });
  writeFileSync(process.env["REPORT"] ?? "", `${JSON.stringify({ directory, pids: [process.pid, nodes[0]?.pid] })}\n`);
  await new Promise(() => undefined);
});
