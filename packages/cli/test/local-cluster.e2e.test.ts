import { spawnSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { freePorts } from "@ringtide/testkit/testing";
import { beforeEach, describe, expect, it } from "vitest";
import { destroyCluster, killNode, restartNode, startCluster, stopCluster } from "../src/index.ts";
import { isNodeRunning } from "../src/local-cluster/processes.ts";
import { nodeOf, readState, requireState, writeState } from "../src/local-cluster/state.ts";
import { refuseForeign } from "../src/quickstart/ownership.ts";
import { directory, stateIn } from "./local-state.ts";
import { PORTS_PER_NODE } from "./test-node.ts";

describe("a local cluster", () => {
  let one: { nodes: number; replicas: number; basePort: number; flags: Record<string, string> };

  beforeEach(async () => {
    one = { nodes: 1, replicas: 1, basePort: await freePorts(2 * PORTS_PER_NODE), flags: {} };
  });

  it("can be started, killed, restarted and stopped with its data, but not started with other settings", async () => {
    const path = directory();
    const started = await startCluster({ ...one, directory: path, flags: { log_level: "warn" } });
    const pid = nodeOf(started, 1).pid;
    expect(isNodeRunning(nodeOf(started, 1))).toBe(true);
    expect(nodeOf(await startCluster({ ...one, directory: path }), 1).pid).toBe(pid); // it is still running
    expect(nodeOf(await killNode(path, 1), 1).pid).toBe(0);
    expect(isNodeRunning(nodeOf(started, 1))).toBe(false);
    const restarted = nodeOf(await restartNode(path, 1), 1);
    expect({ ...restarted, pid }).toEqual(nodeOf(started, 1));
    await stopCluster(path);
    expect(isNodeRunning(restarted)).toBe(false);
    for (const other of [{ nodes: 2 }, { replicas: 2 }, { basePort: 1 }, { flags: { log_level: "info" } }])
      await expect(startCluster({ ...one, directory: path, ...other })).rejects.toMatchObject({
        code: "CONFIG_CONFLICT",
      });
    expect(readState(path)).toEqual({ ...started, nodes: [{ ...nodeOf(started, 1), pid: 0 }] });
  });

  it("shows the end of a node's log when the node does not start", async () => {
    const path = directory();
    const failing = startCluster({ ...one, directory: path, flags: { no_such_key: "1" } });
    await expect(failing).rejects.toThrow(/node 1 exited; last lines of .*node\.log:\n(.*\n)*.*no_such_key/);
  });

  it("keeps its running nodes when another one does not start", async () => {
    const path = directory();
    const two = { ...one, directory: path, nodes: 2, replicas: 2 };
    const running = nodeOf(await startCluster(two), 2);
    const broken = nodeOf(await killNode(path, 1), 1);
    writeFileSync(`${broken.dataDirectory}/identity.json`, "{");
    await expect(startCluster(two)).rejects.toThrow(/node 1 exited/);
    expect(isNodeRunning(running)).toBe(true);
    expect(requireState(path).nodes).toEqual([broken, running]);
  });

  it("leaves no node running when the next one cannot be started", async () => {
    const path = directory();
    writeFileSync(`${path}/node-2`, "in the way of a directory");
    await expect(startCluster({ ...one, directory: path, nodes: 2 })).rejects.toThrow(/node-2/);
    const state = requireState(path);
    expect(existsSync(nodeOf(state, 1).logFile)).toBe(true); // it was started
    expect(state.nodes.map((node) => node.pid)).toEqual([0, 0]);
    const processes = spawnSync("ps", ["-e", "-ww", "-o", "args="], { encoding: "utf8" }).stdout;
    expect(processes).toContain("ps -e -ww");
    expect(processes).not.toContain(path);
  });

  it("is removed by the quickstart only if the quickstart created it", async () => {
    const path = directory();
    expect(() => refuseForeign(path)).not.toThrow(); // there is no cluster yet
    writeState(stateIn(path));
    expect(() => refuseForeign(path)).toThrow(
      expect.objectContaining({
        code: "CONFIG_CONFLICT",
        message: expect.stringContaining(`the cluster in ${path} was not created by the quickstart`) as string,
      }) as Error,
    );
    await destroyCluster(path);
    await startCluster({ ...one, directory: path, madeBy: "quickstart" });
    expect(requireState(path).madeBy).toBe("quickstart");
    expect((await stopCluster(path)).madeBy).toBe("quickstart");
    expect(() => refuseForeign(path)).not.toThrow();
  });
});
