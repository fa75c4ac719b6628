import { execFileSync } from "node:child_process";
import { rmSync } from "node:fs";
import { open } from "node:fs/promises";
import { addressOf } from "@ringtide/cli";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { rpcAddresses } from "../../support/cluster.ts";
import { Script, temporaryDirectory } from "../../support/scripts.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

it("one signal ends a tool, even if its clean shutdown is blocked in a read", async () => {
  const { host, port } = addressOf(rpcAddresses(await sharedCluster({ nodes: 1 }))[0] ?? "");
  const cwd = temporaryDirectory();
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const interrupt = async (signal: NodeJS.Signals) => {
    execFileSync("mkfifo", [`${cwd}/${signal}`]);
    const script = new Script("export-csv.sh", ["-h", host, "-p", String(port), "-td", ".", "-s", signal], { cwd });
    onTestFinished(() => script.end());
    // This returns when the tool has opened the pipe, which it does after it has set its signal handlers.
    const pipe = await open(`${cwd}/${signal}`, "w");
    onTestFinished(() => pipe.close());
    // More than the pipe holds, so the tool is reading when this returns.
    await pipe.writeFile(" ".repeat(200_000));
    const { child } = script;
    child.kill(signal);
    await eventually(`${signal} has ended the tool`, () => child.exitCode !== null || child.signalCode !== null);
    expect(child.signalCode === signal || child.exitCode === 130).toBe(true);
  };
  await Promise.all([interrupt("SIGTERM"), interrupt("SIGINT")]);
});
