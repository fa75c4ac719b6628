import { statSync } from "node:fs";
import { addressOf, type LocalClusterState, restartNode } from "@ringtide/cli";
import { connect, fetchStatus } from "@ringtide/client";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { runScript } from "../../support/scripts.ts";

/** The tests share this cluster, and each continues from the state that the previous one left. */
let state: LocalClusterState;

const PASSWORD = "it's \\ new";

beforeAll(async () => {
  state = await startTestCluster({ nodes: 3, replicas: 3 });
});

afterAll(() => endTestCluster(state));

/** Returns a node's address, its data directory, and the flags that select it. */
function node(number: number) {
  const { rpc = "", dataDirectory = "" } = state.nodes[number - 1] ?? {};
  const address = addressOf(rpc);
  return { address, dataDirectory, at: ["-h", address.host, "-p", String(address.port)] };
}

it("is open on the nodes' machine until root has a password", async () => {
  expect(await runScript("nodetool.sh", [...node(1).at, "ring"])).toMatchObject({ code: 0, err: "" });
});

it("refuses root as the new password of root", async () => {
  const { at, dataDirectory } = node(1);
  const env = { RINGTIDE_NEW_PASSWORD: "root" };
  const { code, err } = await runScript("set-root-password.sh", [...at, "--data", dataDirectory], { env });
  expect({ code, err }).toEqual({ code: 1, err: expect.stringMatching(/^ACCESS_INVALID: .*initial password/) });
});

it("sets root's password with the owner key of any node, and then requires a login", async () => {
  const { at, address, dataDirectory } = node(2);
  expect(statSync(`${dataDirectory}/owner-key`).mode & 0o777).toBe(0o600);
  const env = { RINGTIDE_NEW_PASSWORD: PASSWORD };
  expect(await runScript("set-root-password.sh", [...at, "--data", dataDirectory], { env })).toEqual({
    code: 0,
    out: "root has a new password\n",
    err: "",
  });
  await expect(fetchStatus(address)).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  for (const other of [node(1), node(3)])
    await expect
      .poll(() => fetchStatus(other.address).catch((error: unknown) => error))
      .toMatchObject({ code: "UNAUTHENTICATED" });
  const session = await connect({ addresses: state.nodes.map(({ rpc }) => rpc), user: "root", password: PASSWORD });
  await session.execute("CREATE USER ann 'secret'");
  await session.close();
});

it("accepts the shell and nodetool with a password, and explains the error without one", async () => {
  for (const [script, ...args] of [
    ["start-cli.sh", "-e", "SHOW DATABASES"],
    ["nodetool.sh", "status"],
  ] as const) {
    const as = (env: Readonly<Record<string, string>>) => runScript(script, [...node(3).at, ...args], { env });
    expect(await as({ RINGTIDE_PASSWORD: PASSWORD })).toMatchObject({ code: 0 });
    expect((await as({})).err).toMatch(/^UNAUTHENTICATED: this cluster requires a login: specify a user with -u NAME/);
  }
  const asAnn = await runScript("nodetool.sh", [...node(3).at, "-u", "ann", "-pw", "secret", "drain"]);
  expect(asAnn).toMatchObject({ code: 1, err: expect.stringMatching(/^NO_PERMISSION: /) });
});

it("finds the node of the data directory without -h and -p", async () => {
  const env = { RINGTIDE_NEW_PASSWORD: "found it" };
  const done = await runScript("set-root-password.sh", ["--data", node(3).dataDirectory], { env });
  expect(done).toEqual({ code: 0, out: "root has a new password\n", err: "" });
  const session = await connect({ addresses: [node(3).address], user: "root", password: "found it" });
  await session.close();
});

it("still lets the launcher restart nodes, whose new owner keys work", async () => {
  state = await restartNode(state.directory, 1);
  const env = { RINGTIDE_NEW_PASSWORD: "another one" };
  const { at, dataDirectory } = node(1);
  const done = await runScript("set-root-password.sh", [...at, "--data", dataDirectory], { env });
  expect(done).toMatchObject({ code: 0, err: "" });
});
