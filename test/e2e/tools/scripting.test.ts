import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { destroyCluster } from "@ringtide/cli";
import { freePorts } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { PROJECT, runScript, temporaryDirectory } from "../../support/scripts.ts";

async function startNode(...flags: readonly string[]) {
  const directory = temporaryDirectory();
  onTestFinished(() => destroyCluster(directory));
  const base = await freePorts(10);
  const start = ["start", "--dir", directory, "--nodes", "1", "--base-port", `${base}`];
  const { out, err } = await runScript("local-cluster.sh", [...start, ...flags]);
  expect(err).toBe("");
  return { directory, base, out, start };
}

async function runWithoutReader(script: string, ...args: readonly string[]) {
  const child = spawn(`${PROJECT}/sbin/${script}`, args, { stdio: ["ignore", "pipe", "pipe"] });
  child.stdout.destroy();
  const [err, [code]] = await Promise.all([text(child.stderr), once(child, "close")]);
  return { err, code };
}

it("with ten ports per node, the base port determines the InfluxDB and MQTT ports", async () => {
  const { base, out, start } = await startNode("--ports-per-node", "10");
  expect(out).toContain(`influx 127.0.0.1:${base + 8}  mqtt 127.0.0.1:${base + 9}`);
  expect((await fetch(`http://127.0.0.1:${base + 8}/ping`)).status).toBe(204);
  expect(await runScript("local-cluster.sh", [...start, "--ports-per-node", "10"])).toMatchObject({ code: 0, out });
});

it("tools finish quietly if the reader of their output has gone, as with | head", async () => {
  const { directory, base } = await startNode();
  const quiet = { err: "", code: 0 };
  expect(await runWithoutReader("nodetool.sh", "-p", `${base + 4}`, "ring")).toEqual(quiet);
  expect(await runWithoutReader("local-cluster.sh", "stop", "--dir", directory)).toEqual(quiet);
});
