/* Runs the examples of docs/python.md and then checks.py, with pandas and Polars. `FRAMES=required` fails without them. */

import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import { connect } from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { hasFrames, INSTALL_FRAMES, PYTHON } from "../../support/python.ts";
import { PROJECT } from "../../support/scripts.ts";

const isSkipped = process.env["FRAMES"] !== "required" && !hasFrames();
if (isSkipped) console.warn(`SKIPPED: the examples for Python. To run them: ${INSTALL_FRAMES}`);

it.skipIf(isSkipped)("pandas and Polars read every type, and refuse an incomplete result", async () => {
  const cluster = await startTestCluster({ nodes: 1 });
  onTestFinished(() => endTestCluster(cluster));
  const session = await connect({ addresses: rpcAddresses(cluster) });
  const times = Array.from({ length: 500_000 }, (_, row) => row);
  await session.insert({ device: "root.long.d", times, columns: [{ name: "v", type: "DOUBLE", values: times }] });
  await session.close();

  const page = readFileSync(`${PROJECT}/docs/python.md`, "utf8");
  const examples = Array.from(page.matchAll(/```python\n(.*?)```/gs), ([, code]) => code).join("");
  expect(examples).toContain("127.0.0.1:18080");
  const program = examples.replace("127.0.0.1:18080", `${cluster.nodes[0]?.http}`);
  const checks = readFileSync(`${import.meta.dirname}/checks.py`, "utf8");
  const env = { ...process.env, no_proxy: "127.0.0.1" };
  const { stdout } = await promisify(execFile)(PYTHON, ["-c", program + checks], { env });
  expect(stdout.match(/^passed /gm)).toHaveLength(4);
});
