import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { isProcessOf } from "@ringtide/common/node";
import { freePorts } from "@ringtide/testkit/testing";
import { describe, expect, it, onTestFinished } from "vitest";
import { destroyCluster, startCluster } from "../src/index.ts";
import { choosePorts } from "../src/local-cluster/ports.ts";
import { isNodeRunning } from "../src/local-cluster/processes.ts";
import { nodeOf, readState, requireState, withNode, writeState } from "../src/local-cluster/state.ts";
import { directory, stateIn } from "./local-state.ts";

describe("the state of a local cluster", () => {
  it("is read as it was written", () => {
    const state = stateIn(directory());
    expect(readState(state.directory)).toBeUndefined();
    writeState(state);
    expect(readState(state.directory)).toEqual(state);
    expect(withNode(state, { ...nodeOf(state, 2), pid: 7 }).nodes.map((node) => node.pid)).toEqual([0, 7]);
  });

  it("is refused when there is no cluster, no such node, or an unknown format", () => {
    const state = stateIn(directory());
    expect(() => requireState(state.directory)).toThrow(/no local cluster in .*: start one with/);
    expect(() => nodeOf(state, 3)).toThrow("there is no node 3: the cluster has nodes 1, 2");
    writeFileSync(`${state.directory}/cluster.json`, '{"format":2}');
    expect(() => readState(state.directory)).toThrow(/has format 2/);
    rmSync(`${state.directory}/cluster.json`);
  });

  it("does not mistake another process for a node", () => {
    const node = nodeOf(stateIn(directory()), 1);
    expect(isNodeRunning(node)).toBe(false);
    expect(isNodeRunning({ ...node, pid: process.pid })).toBe(false);
  });

  it("counts a node as running that has just started and has no command line yet", () => {
    expect(isProcessOf("77 (node) R 1 77 77 0 -1 4194304 0", "", "/data")).toBe(true);
    expect(isProcessOf("77 (node) Z 1 77 77 0 -1 4194304 0", "", "/data")).toBe(false);
    expect(isProcessOf("77 (kworker/0:1) I 2 0 0 0 -1 69238880 0", "", "/data")).toBe(false);
  });
});

describe("ports", () => {
  it("are six consecutive ones per node plus two after all nodes, from the base port or any free one", async () => {
    const any = await choosePorts(3, undefined);
    expect(any.map(({ meta }) => meta - (any[0]?.meta ?? 0))).toEqual([0, 6, 12]);
    const start = await freePorts(16);
    expect(await choosePorts(2, start)).toMatchObject([
      { meta: start, data: start + 2, rpc: start + 4, iotdb: start + 12, sync: start + 14 },
      { meta: start + 6, data: start + 8, rpc: start + 10, iotdb: start + 13, sync: start + 15 },
    ]);
  });

  it("do not overlap for two clusters whose base ports are eight per node apart", async () => {
    const start = await freePorts(32);
    const nodes = [...(await choosePorts(2, start)), ...(await choosePorts(2, start + 16))];
    const all = nodes.flatMap((ports) => [...Object.values(ports), ports.meta + 1, ports.data + 1, ports.rpc + 1]);
    expect(new Set(all).size).toBe(40);
  });

  it("for InfluxDB clients and MQTT avoid those that are in use", async () => {
    const start = await freePorts(8);
    const [usual] = await choosePorts(1, start);
    const server = createServer().listen(usual?.influx, "127.0.0.1");
    onTestFinished(() => void server.close());
    await new Promise((done) => server.once("listening", done));
    const [other] = await choosePorts(1, start);
    expect(new Set([usual?.influx, other?.influx, other?.mqtt]).size).toBe(3);
  });

  it("are refused when they are in use or out of range", async () => {
    const taken = (await freePorts(8)) + 3;
    const server = createServer().listen(taken, "127.0.0.1");
    onTestFinished(() => void server.close());
    await new Promise((done) => server.once("listening", done));
    await expect(choosePorts(1, taken - 3)).rejects.toMatchObject({
      code: "ADDRESS_IN_USE",
      message: expect.stringContaining(`port ${taken} is in use`) as string,
    });
    await expect(choosePorts(3, 65_530)).rejects.toMatchObject({ code: "CONFIG_INVALID_VALUE" });
    await expect(choosePorts(1, 0.5)).rejects.toMatchObject({ code: "CONFIG_INVALID_VALUE" });
  });
});

describe("a local cluster", () => {
  const one = { nodes: 1, replicas: 1, basePort: undefined, flags: {} };

  it("refuses invalid numbers of nodes, and leaves nothing behind", async () => {
    const path = `${directory()}/new`;
    for (const wrong of [{ nodes: 0 }, { nodes: 1.5 }, { replicas: 0 }])
      await expect(startCluster({ ...one, ...wrong, directory: path })).rejects.toMatchObject({
        code: "CONFIG_INVALID_VALUE",
      });
    expect(existsSync(path)).toBe(false);
  });

  it("is removed without the files that others have put into its directory", async () => {
    const path = directory();
    const state = stateIn(path);
    writeState(state);
    mkdirSync(`${path}/node-1/data`, { recursive: true });
    writeFileSync(`${path}/notes.txt`, "mine");
    await destroyCluster(path);
    expect(readdirSync(path)).toEqual(["notes.txt"]);
    expect(readFileSync(`${path}/notes.txt`, "utf8")).toBe("mine");
    rmSync(`${path}/notes.txt`);
    await destroyCluster(path);
    expect(existsSync(path)).toBe(false);
  });
});
