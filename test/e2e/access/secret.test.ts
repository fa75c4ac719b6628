import { readFileSync, rmSync, statSync } from "node:fs";
import { addNode, addressOf, killNode, type LocalClusterState, type LocalNode, restartNode } from "@ringtide/cli";
import { connect, operate } from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import { createNodes } from "../../robustness/support/node-process.ts";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { portsFor } from "../../support/ports.ts";
import { runScript, Script, temporaryDirectory } from "../../support/scripts.ts";
import { Writer } from "../../support/writers.ts";

function temporary(): string {
  const directory = temporaryDirectory();
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

function nodeOf({ nodes }: LocalClusterState, number: number): LocalNode {
  const node = nodes[number - 1];
  if (node === undefined) throw new Error(`there is no node ${number}`);
  return node;
}

it("--new prints a different secret each time, and a directory without a node has none", async () => {
  const [one, other] = [await runScript("secret.sh", ["--new"]), await runScript("secret.sh", ["--new"])];
  expect(one).toEqual({ code: 0, out: expect.stringMatching(/^[0-9a-f]{64}\n$/), err: "" });
  expect(other.out).not.toBe(one.out);
  for (const flags of [[], ["--rotate"]])
    expect(await runScript("secret.sh", ["--data", temporary(), ...flags])).toEqual({
      code: 1,
      out: "",
      err: expect.stringMatching(/^DISK_NOT_FOUND: .*--data/),
    });
  expect(await runScript("secret.sh", ["--new", "--rotate"])).toMatchObject({ code: 1, out: "" });
});

it("a rotation waits for a member that is down and loses no write; only the new secret then admits a node", async () => {
  const directory = temporary();
  const retired = (await runScript("secret.sh", ["--new"])).out.trim();
  const state = await startTestCluster({ flags: { internal_secret: retired } });
  onTestFinished(() => endTestCluster(state));
  const [first, third] = [nodeOf(state, 1), nodeOf(state, 3)];
  const addresses = rpcAddresses(state);
  const writers = ["a", "b", "c"].map((name) => new Writer(`root.rotation.${name}`, addresses, 20, NO_TIMEOUTS));
  for (const writer of writers) await writer.start();

  // Even root cannot rotate without the owner key.
  await expect(operate(addressOf(first.rpc), { do: "rotateSecret", ownerKey: "wrong" })).rejects.toMatchObject({
    code: "UNAUTHENTICATED",
  });
  await killNode(state.directory, 3);
  expect((await runScript("secret.sh", ["--data", third.dataDirectory])).out).toBe(`${retired}\n`);
  expect((await runScript("secret.sh", ["--data", third.dataDirectory, "--rotate"])).err).toMatch(/start it/);

  const rotation = new Script("secret.sh", ["--data", first.dataDirectory, "--rotate"]);
  onTestFinished(() => rotation.end());
  await expect.poll(() => rotation.err).toContain("waiting for node 3 (127.0.0.1), which does not respond");
  const { problems } = await operate(addressOf(first.rpc), { do: "doctor" });
  expect(problems.find(({ problem }) => problem === "rotation-delayed")?.text).toContain("waits for node 3");
  expect(rotation.out).toBe("");

  await restartNode(state.directory, 3);
  const { code, out, err } = await rotation.finished();
  expect({ code, out }, err).toEqual({ code: 0, out: expect.stringMatching(/^[0-9a-f]{64}\n$/) });
  const secret = out.trim();
  expect(secret).not.toBe(retired);
  const file = `${directory}/secret`;
  await runScript("secret.sh", ["--data", third.dataDirectory, "--out", file]);
  expect([readFileSync(file, "utf8"), statSync(file).mode & 0o777]).toEqual([out, 0o600]);

  const seed_nodes = `127.0.0.1:${[first.meta, first.data, first.rpc].map((at) => addressOf(at).port).join(":")}`;
  const [added] = createNodes({
    program: "script",
    directory,
    ports: await portsFor(1),
    seeds: 0,
    settings: () => ({ seed_nodes, http_port: "0", rpc_port: "0" }),
  });
  if (added === undefined) throw new Error("no node was created");
  onTestFinished(() => added.kill());
  expect(await added.runToExit({ settings: { internal_secret: retired } })).toEqual({
    code: 1,
    err: expect.stringMatching(/^UNAUTHENTICATED: .*secret/),
  });
  added.startWith({ settings: { internal_secret_file: file } });
  await added.prints("ready: clients on");

  for (const writer of writers) await writer.stop();
  const session = await connect({ addresses: [added.rpc], ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  for (const { device, acknowledged } of writers) {
    const rows = await (await session.execute(`SELECT v FROM ${device}`)).toArray();
    expect(rows.length).toBeGreaterThan(0);
    expect(new Map(rows.map(({ time, values }) => [Number(time), values[0]]))).toEqual(acknowledged);
  }
  const logs = [err, added.log, ...state.nodes.map(({ logFile }) => readFileSync(logFile, "utf8"))].join();
  const ownerKey = readFileSync(`${first.dataDirectory}/owner-key`, "utf8").trim();
  expect([retired, secret, ownerKey].filter((value) => logs.includes(value))).toEqual([]);
});

it("a loopback cluster gets a secret by a rotation, and local-cluster.sh gives it to a new node", async () => {
  const state = await startTestCluster({ nodes: 1 });
  onTestFinished(() => endTestCluster(state));
  const data = ["--data", nodeOf(state, 1).dataDirectory];
  expect(await runScript("secret.sh", data)).toMatchObject({ code: 1, err: expect.stringContaining("has no secret") });
  const { code, out, err } = await runScript("secret.sh", [...data, "--rotate"]);
  expect(code, err).toBe(0);
  const added = nodeOf(await addNode(state.directory), 2);
  expect((await runScript("secret.sh", ["--data", added.dataDirectory])).out).toBe(out);
});
