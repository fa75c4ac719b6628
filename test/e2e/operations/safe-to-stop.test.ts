import { execFile } from "node:child_process";
import { addressOf, killNode, restartNode } from "@ringtide/cli";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { PROJECT } from "../../support/scripts.ts";

it("a ready node reports whether it is safe to stop", async () => {
  const state = await startTestCluster({ nodes: 3, replicas: 3 });
  onTestFinished(() => endTestCluster(state));
  const port = addressOf(state.nodes[0]?.rpc ?? "").port + 1;
  const page = async (path: string) => {
    const answer = await fetch(`http://127.0.0.1:${port}${path}`);
    return `${answer.status} ${await answer.text()}`;
  };
  const isSafe = async () => (await page("/safe-to-stop")) === "200 safe to stop\n";
  expect(await page("/safe-to-stop")).toMatch(/^(?:200|503) /);
  await eventually("node 1 is safe to stop", isSafe);

  await killNode(state.directory, 3);
  expect(await page("/ready")).toBe("200 ready\n");
  const refusal = /not safe to stop: \S+ would lose its majority without this node: .*node 3 does not respond/;
  expect(await page("/safe-to-stop")).toMatch(new RegExp(`^503 ${refusal.source}`));
  // This is how deploy/kubernetes/update.sh checks it.
  const inContainer = await new Promise((resolve) => {
    const words = [`${PROJECT}/bin/container-health.mjs`, String(port), "/safe-to-stop"];
    execFile(process.execPath, words, (error, out) => resolve([error?.code, out]));
  });
  expect(inContainer).toEqual([1, expect.stringMatching(refusal)]);

  await restartNode(state.directory, 3);
  await eventually("node 1 is safe to stop again", isSafe);
});
