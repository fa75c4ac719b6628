import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { commandOf, killNode, type LocalClusterState } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, filesEverywhere, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { type Finished, isAlive, PROJECT, runScript } from "../../support/scripts.ts";

type LocalNode = LocalClusterState["nodes"][number];

const DEVICES = 12;

/** Writes a row to each device, and returns the number of all rows. */
async function writeAndCount({ rpc }: LocalNode, time: number): Promise<number> {
  const session = await connect({ addresses: [rpc], ...NO_TIMEOUTS });
  try {
    for (let i = 0; i < DEVICES; i++)
      await session.execute(`INSERT INTO root.plant.d${i}(time, v) VALUES (${time}, 1)`);
    await session.execute("FLUSH");
    const result = await session.execute("SELECT v FROM root.plant.* ALIGN BY DEVICE", { consistency: "strong" });
    return (await result.toArray()).length;
  } finally {
    await session.close();
  }
}

async function clusterWithRows(): Promise<{ state: LocalClusterState; survivor: LocalNode; lost: LocalNode[] }> {
  const state = await startTestCluster();
  onTestFinished(() => endTestCluster(state));
  const survivor = state.nodes[2] as LocalNode;
  await writeAndCount(survivor, 1);
  await filesEverywhere(rpcAddresses(state));
  return { state, survivor, lost: state.nodes.slice(0, 2) };
}

function nodetool({ rpc }: LocalNode, ...args: readonly string[]): Promise<Finished> {
  const [host, port] = rpc.split(":") as [string, string];
  return runScript("nodetool.sh", ["-h", host, "-p", port, ...args]);
}

function startAgain(state: LocalClusterState, node: LocalNode): Promise<Finished> {
  const { home, flags } = commandOf(state, node);
  const args = Object.entries({ home, ...flags }).flatMap(([key, value]) => [`--${key}`, value]);
  return runScript("start-node.sh", args, { cwd: PROJECT });
}

/** The identity records the fence, and a fenced node deletes its secret. */
const CHANGED_FILES = ["identity.json", "secret.json"];

/** Also omits the key-value store, which rewrites its files when it is opened. */
function digestsOf({ dataDirectory }: LocalNode): Record<string, string> {
  const paths = readdirSync(dataDirectory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !CHANGED_FILES.includes(entry.name) && !entry.parentPath.endsWith("/kv"))
    .map(({ parentPath, name }) => join(parentPath, name));
  return Object.fromEntries(paths.map((path) => [path, createHash("sha256").update(readFileSync(path)).digest("hex")]));
}

it("lost nodes that start after force-quorum acknowledge nothing, say why, and keep their files", async () => {
  const { state, survivor, lost } = await clusterWithRows();
  const force = (...nodes: readonly string[]) => nodetool(survivor, "force-quorum", "--lost", ...nodes, "--yes");
  expect(await force("1,2")).toMatchObject({ code: 1, err: expect.stringContaining("NODE_NOT_LOST") });
  expect((await force("node1")).err).toContain("invalid --lost 'node1'");
  expect((await force()).err).toContain("invalid --lost ''");
  for (const { number } of lost) await killNode(state.directory, number);
  const files = lost.map(digestsOf);
  expect(Object.keys(files[0] ?? {})).toContainEqual(expect.stringContaining("/groups/"));

  const forced = await force("2,", "1");
  console.log(forced.out);
  expect(forced).toMatchObject({ code: 0, out: expect.stringContaining("Fenced permanently: nodes 1, 2.") });
  expect(await writeAndCount(survivor, 2)).toBe(2 * DEVICES);

  const expectRefusedStarts = async (): Promise<void> => {
    for (const { code, out, err } of await Promise.all(lost.map((node) => startAgain(state, node)))) {
      console.log(`exit code ${code}: ${err}`);
      expect(err).toMatch(/^NODE_REMOVED: .* is fenced: .*force-quorum/m);
      // A node serves no client before it has logged this.
      expect(out).not.toContain("node started");
      const unit = readFileSync(`${PROJECT}/conf/systemd/ringtide.service`, "utf8");
      expect(unit).toContain(`\nRestartPreventExitStatus=${code}\n`);
    }
    expect(lost.map(digestsOf)).toEqual(files);
    for (const { dataDirectory } of lost) expect(readdirSync(dataDirectory)).not.toContain("secret.json");
  };
  await expectRefusedStarts();
  expect(await writeAndCount(survivor, 3)).toBe(3 * DEVICES);
  await expect.poll(async () => (await nodetool(survivor, "doctor")).out).toMatch(/node 2 .* was fenced/);

  // The nodes remember the fence when they reach no survivor.
  await killNode(state.directory, survivor.number);
  await expectRefusedStarts();
  expect(await runScript("local-cluster.sh", ["restart", "1", "--dir", state.directory])).toMatchObject({
    code: 1,
    err: expect.stringMatching(/^NODE_REMOVED: .* is fenced: .*may contain rows that the cluster lacks/),
  });
});

it("nodes that were only paused during force-quorum exit when they resume", async () => {
  const { survivor, lost } = await clusterWithRows();
  for (const { pid } of lost) process.kill(pid, "SIGSTOP");
  expect(await nodetool(survivor, "force-quorum", "--lost", "1,2", "--yes")).toMatchObject({ code: 0 });
  expect(await writeAndCount(survivor, 2)).toBe(2 * DEVICES);

  for (const { pid } of lost) process.kill(pid, "SIGCONT");
  await eventually("the fenced nodes exit", async () => !lost.some(({ pid }) => isAlive(pid)));
  for (const { logFile } of lost) expect(readFileSync(logFile, "utf8")).toMatch(/NODE_REMOVED.* is fenced/);
  expect(await writeAndCount(survivor, 3)).toBe(3 * DEVICES);
});
