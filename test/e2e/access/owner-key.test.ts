import { readFileSync } from "node:fs";
import { type LocalNode, restartNode } from "@ringtide/cli";
import { OwnNode } from "@ringtide/client/internal";
import { createDisk, holdingClock } from "@ringtide/common/node";
import { netToNode } from "@ringtide/program";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { runScript } from "../../support/scripts.ts";

it("sync clients and collectors cause no refused login when their node restarts", async () => {
  const state = await startTestCluster({ nodes: 1, replicas: 1 });
  onTestFinished(() => endTestCluster(state));
  const { rpc, dataDirectory, logFile } = state.nodes[0] as LocalNode;
  const env = { RINGTIDE_NEW_PASSWORD: "a new password" };
  expect(await runScript("set-root-password.sh", ["-h", rpc, "--data", dataDirectory], { env })).toMatchObject({
    code: 0,
  });
  const node = new OwnNode(dataDirectory, { disk: createDisk(), clock: holdingClock, netToNode });
  onTestFinished(() => node.close());
  await node.greet();

  await restartNode(state.directory, 1);
  await node.greet();
  expect((await runScript("nodetool.sh", ["-h", rpc, "-u", "ann", "-pw", "guess", "ring"])).code).not.toBe(0);
  // The log is written in order, so an earlier refusal would precede this one.
  const refusals = (): string[] => readFileSync(logFile, "utf8").match(/^.*log-in refused.*$/gm) ?? [];
  await expect.poll(() => refusals().at(-1)).toContain('"ann"');
  expect(refusals().filter((line) => !line.includes('"ann"'))).toEqual([]);
});
