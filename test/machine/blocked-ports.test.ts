import { addressOf } from "@ringtide/cli";
import { type DoctorReport, operate } from "@ringtide/client";
import { SeededRandom } from "@ringtide/testkit";
import { checksSpeed, eventually, letTimePass, SEED } from "@ringtide/testkit/testing";
import { describe, expect, it, onTestFinished } from "vitest";
import { canTest } from "../robustness/support/capabilities.ts";
import { Cluster } from "../robustness/support/cluster.ts";
import { Namespaces } from "../robustness/support/namespaces.ts";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { ACROSS_MACHINES } from "../robustness/support/settings.ts";

/** Each node has its own address. */
const HTTP_PORT = 18_080;
const DEVICES = 20;
const MAX_RETRIES = 10;
const RETRY_PAUSE_MS = 200;
/** Allows for one split vote. */
const STALL_MS = 8000;
/** Longer than the keepalive takes to replace a stuck connection. */
const HOLD_SECONDS = 12;

async function started(): Promise<{ readonly cluster: Cluster; readonly network: Namespaces }> {
  const network = new Namespaces();
  const settings = { ...ACROSS_MACHINES, http_port: String(HTTP_PORT) };
  const cluster = await Cluster.start({ program: "server", network, settings });
  onTestFinished(() => cluster.end());
  await eventually("node 1 leads a data group", async () => (await cluster.groupsLedBy(1)).join().includes("data"));
  for (const node of cluster.nodes) await write(node);
  return { cluster, network };
}

const random = new SeededRandom(SEED);

function randomText(bytes: number): string {
  return Buffer.from(Array.from({ length: bytes }, () => random.below(256))).toString("base64");
}

/** Writes to all groups, and returns the response. */
async function send({ spec }: NodeProcess, bytesPerDevice = 1000): Promise<string> {
  const lineOf = (device: number): string => `d${device} v="${randomText(bytesPerDevice)}"`;
  const body = Array.from({ length: DEVICES }, (_, device) => lineOf(device)).join("\n");
  const response = await fetch(`http://${spec.host}:${HTTP_PORT}/write?db=plant`, { method: "POST", body });
  return `${response.status} ${await response.text()}`;
}

/** Retries like a sender, while the node asks for that. */
async function write(node: NodeProcess): Promise<void> {
  let result = await send(node);
  for (let retries = 0; retries < MAX_RETRIES && result.startsWith("503"); retries++) {
    await letTimePass(RETRY_PAUSE_MS);
    result = await send(node);
  }
  expect(result).toBe("204 ");
}

function readiness({ nodes }: Cluster): Promise<number[]> {
  return Promise.all(
    nodes.map(async ({ spec }) => (await fetch(`http://${spec.host}:${HTTP_PORT}/ready?writes`)).status),
  );
}

async function linkProblems({ rpc }: NodeProcess): Promise<string[]> {
  const { problems } = await operate<DoctorReport>(addressOf(rpc), { do: "doctor" });
  return problems.filter(({ problem }) => problem === "link-broken").map(({ text, advice }) => `${text}; ${advice}`);
}

type Begin = (network: Namespaces, other: number, dataPort: number) => Promise<void>;

describe.runIf(canTest("links that carry only heartbeats", "packet filters"))("three nodes", () => {
  it.each<[string, Begin, RegExp]>([
    ["receives no large packets", (network, other) => network.dropLargePackets(other, 1), /MTU/],
    ["sends no large packets", (network, other) => network.dropLargePackets(1, other), /MTU/],
    ["has a blocked data port", (network, other, port) => network.blockPort(other, 1, port), /its port.*firewall/],
  ])("keep serving while one %s, and report it", async (name, begin, cause) => {
    const { cluster, network } = await started();
    const writeAtOthers = () => Promise.all(cluster.nodes.slice(1).map((node) => write(node)));
    await Promise.all([2, 3].map((other) => begin(network, other, cluster.node(1).spec.ports.data)));
    const startMs = performance.now();
    await writeAtOthers();
    const stallMs = Math.round(performance.now() - startMs);
    console.log(`a node ${name}: writes stalled for ${stallMs} ms`);
    if (checksSpeed) expect(stallMs).toBeLessThan(STALL_MS);

    await expect.poll(() => readiness(cluster)).toEqual([503, 200, 200]);
    for (let second = 0; second < HOLD_SECONDS; second++) {
      await Promise.all([writeAtOthers(), letTimePass(1000)]);
      expect(await readiness(cluster)).toEqual([503, 200, 200]);
    }
    await expect
      .poll(() => linkProblems(cluster.node(2)))
      .toEqual([expect.stringMatching(cause), expect.stringMatching(cause)]);

    await network.heal();
    await expect.poll(() => readiness(cluster)).toEqual([200, 200, 200]);
    await write(cluster.node(1));
    await expect.poll(() => linkProblems(cluster.node(2))).toEqual([]);
  });

  it("do not mistake a saturated link of 1 Mbit/s for a blocked one", async () => {
    const { cluster, network } = await started();
    await network.limitRate(1, 1000);
    // Each request occupies the link for 5 s, so it may time out.
    for (let round = 0; round < 3; round++) expect(await send(cluster.node(2), 25_000)).toMatch(/^(204|503)/);
    await letTimePass(HOLD_SECONDS * 1000);
    for (const { output } of cluster.nodes) expect(output).not.toContain("heartbeats arrive, but");
  });
});
