import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:net";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { freePort, freePorts } from "../src/testing/index.ts";

const CLUSTER_PORTS = 24;

async function portsOfCluster(): Promise<number[]> {
  const first = await freePorts(CLUSTER_PORTS);
  return Array.from({ length: CLUSTER_PORTS }, (_, i) => first + i);
}

it("gives clusters that start concurrently no port in common", async () => {
  const ports = (await Promise.all(Array.from({ length: 4 }, portsOfCluster))).flat();
  expect(new Set(ports).size).toBe(4 * CLUSTER_PORTS);
});

it("does not reuse reserved ports, even if nothing listens on them", async (context) => {
  const first = await freePorts(CLUSTER_PORTS, context);
  for (let turn = 0; turn < 30; turn++)
    expect(Math.abs((await freePorts(CLUSTER_PORTS)) - first)).toBeGreaterThanOrEqual(CLUSTER_PORTS);
});

it("skips the port that fetch refuses, which is in the first block", async () => {
  for (let turn = 0; turn < 250; turn++) expect(await freePort()).not.toBe(10_080);
});

it("skips a port that is in use", async () => {
  const taken = await freePort();
  const server = createServer().listen(taken, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  for (let i = 0; i < 600; i++) expect(await freePort()).not.toBe(taken);
});

it("gives another process none of this one's ports, although nothing listens on them", async () => {
  const own = new Set<number>();
  for (let i = 0; i < 600; i++) own.add(await freePort());
  const allocator = new URL("../src/testing/free-ports.ts", import.meta.url).href;
  const program = `process.stdout.write(String(await (await import(${JSON.stringify(allocator)})).freePort()))`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "--eval", program]);
  expect(Number(stdout)).toBeGreaterThan(0);
  expect(own).not.toContain(Number(stdout));
});
