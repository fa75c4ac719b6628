import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { connect, fetchRing } from "@ringtide/client";
import { asRingtideError } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { NodeProcess, StartOptions } from "../../robustness/support/node-process.ts";
import { nodesOn } from "../../support/nodes.ts";
import { asSetup } from "../../support/run/setup-time.ts";

const READY = "ready: clients on";
const FIRST = "it's my \\ first ö";
const HERE = "127.0.0.1";

const named = (path: string) => ({ environment: { RINGTIDE_ROOT_PASSWORD_FILE: path } });

function withFile(directory: string, content: string | Uint8Array, mode = 0o600) {
  writeFileSync(`${directory}/password`, content, { mode });
  return named(`${directory}/password`);
}

/** Calls a node as root with this password, or anonymously. Returns "served" or the error code. */
async function answer(node: NodeProcess, password?: string): Promise<string> {
  const address = { host: HERE, port: node.spec.ports.rpc };
  return fetchRing(address, password === undefined ? {} : { user: "root", password }).then(
    () => "served",
    (error: unknown) => asRingtideError(error).code,
  );
}

async function change(node: NodeProcess, password: string, to: string): Promise<void> {
  const session = await connect({ addresses: [node.rpc], user: "root", password });
  await session.execute(`ALTER USER root SET PASSWORD '${to}'`);
  await session.close();
}

async function start(nodes: readonly NodeProcess[], options: StartOptions): Promise<void> {
  for (const node of nodes) node.startWith(options);
  for (const node of nodes) await asSetup(() => node.prints(READY));
}

async function startAll(nodes: readonly NodeProcess[], options: StartOptions = {}): Promise<void> {
  await start(nodes, options);
  for (const node of nodes) await node.reportsReadiness("200 ready");
}

it("sets root's password before a new cluster serves any client, and keeps a later password", async () => {
  const { directory, nodes } = await nodesOn([HERE, HERE, HERE]);
  const file = withFile(directory, FIRST);
  const heard = new Set<string>();
  const callers = nodes.map((node) =>
    eventually("the node asks for a password", async () => {
      const said = await answer(node);
      heard.add(said);
      return said === "UNAUTHENTICATED";
    }),
  );
  await Promise.all([startAll(nodes, file), ...callers]);
  expect(heard).not.toContain("served");
  for (const node of nodes) {
    expect(await answer(node, FIRST)).toBe("served");
    expect(await answer(node, "root")).toBe("UNAUTHENTICATED");
  }
  expect(nodes.map(({ output }) => output).join()).not.toContain("my \\\\ first");

  await change(nodes[0], FIRST, "the second");
  for (const node of nodes) await node.kill();
  await startAll(nodes, file);
  for (const node of nodes) expect(await answer(node, "the second")).toBe("served");
  expect(await answer(nodes[0], FIRST)).toBe("UNAUTHENTICATED");

  // From now on a node needs neither the file nor the others to start.
  for (const node of nodes) await node.kill();
  rmSync(file.environment.RINGTIDE_ROOT_PASSWORD_FILE);
  await start([nodes[0]], file);
});

it("after a crash before the password is set, serves no client, says why, and sets it with a majority", async () => {
  const { directory, nodes } = await nodesOn([HERE, HERE, HERE]);
  // Create the state that such a crash leaves: the cluster is formed, and root has no password.
  await startAll(nodes);
  for (const node of nodes) await node.kill();
  const file = withFile(directory, FIRST);
  nodes[0].startWith(file);
  await nodes[0].reportsReadiness(
    "it serves no clients until root has its first password, which needs a majority of the nodes",
  );
  await nodes[0].prints("waiting to set the first password for root");
  expect(await answer(nodes[0])).toBe("NET_UNREACHABLE");
  await nodes[0].stop();

  await start(nodes.slice(0, 2), file);
  expect(await answer(nodes[0])).toBe("UNAUTHENTICATED");
  expect(await answer(nodes[1], FIRST)).toBe("served");
});

it("a slow node does not overwrite a changed password with the first one", async () => {
  const { directory, nodes } = await nodesOn([HERE, HERE, HERE]);
  const [quick, , slow] = nodes;
  await startAll(nodes);
  await slow.kill();
  // A named pipe blocks the node after it has seen that root has no password, and before it proposes one.
  const pipe = `${directory}/pipe`;
  execFileSync("mkfifo", ["-m", "600", pipe]);
  slow.startWith(named(pipe));
  const held = await open(pipe, "w");
  await quick.kill();
  await start([nodes[0]], withFile(directory, FIRST));
  await change(nodes[0], FIRST, "the second");
  await held.writeFile(FIRST);
  await held.close();
  await slow.prints(READY);
  expect(await answer(nodes[2], FIRST)).toBe("UNAUTHENTICATED");
  expect(await answer(nodes[2], "the second")).toBe("served");
});

it.each([
  ["a line feed", `${FIRST}\n`],
  ["a byte order mark and Windows line endings", `\ufeff${FIRST}\r\n\r\n`],
])("reads the same password from a file with %s", async (_, content) => {
  const { directory, nodes } = await nodesOn([HERE]);
  nodes[0].startWith(withFile(directory, content));
  await nodes[0].prints("first password for root set");
  await nodes[0].reportsReadiness("200 ready");
  expect(await answer(nodes[0], FIRST)).toBe("served");
});

it.each<readonly [string, (directory: string) => ReturnType<typeof named>, RegExp]>([
  ["is missing", (directory) => named(`${directory}/password`), /^DISK_NOT_FOUND: /],
  ["is empty", (directory) => withFile(directory, ""), /^CONFIG_INVALID_VALUE: .*first line is empty/],
  [
    "has only a line end",
    (directory) => withFile(directory, "\ufeff\r\n"),
    /^CONFIG_INVALID_VALUE: .*first line is empty/,
  ],
  ["has too few characters", (directory) => withFile(directory, "abc\n"), /^ACCESS_INVALID: .*needs 4 to/],
  ["has the initial password", (directory) => withFile(directory, "root\n"), /^ACCESS_INVALID: .*initial password/],
  [
    "is UTF-16",
    (directory) => withFile(directory, Buffer.from(`\ufeff${FIRST}`, "utf16le")),
    /^CONFIG_INVALID_VALUE: .*UTF-8/,
  ],
  ["others may read", (directory) => withFile(directory, FIRST, 0o644), /^CONFIG_INVALID_VALUE: .*chmod 600/],
  [
    "is a directory",
    (directory) => {
      mkdirSync(`${directory}/password`, { mode: 0o700 });
      return named(`${directory}/password`);
    },
    /^DISK_\w+: /,
  ],
])("rejects a file that %s, names it, and forms no cluster", async (_, file, says) => {
  const { directory, nodes } = await nodesOn([HERE]);
  const { code, err } = await nodes[0].runToExit(file(directory));
  expect({ code, err }).toEqual({ code: 1, err: expect.stringMatching(says) });
  expect(err).toContain(`${directory}/password (RINGTIDE_ROOT_PASSWORD_FILE)`);
  expect(existsSync(`${nodes[0].dataDirectory}/identity.json`)).toBe(false);
});

it("refuses a variable that names no file", async () => {
  const { nodes } = await nodesOn([HERE]);
  expect(await nodes[0].runToExit(named(""))).toMatchObject({
    code: 1,
    err: "CONFIG_INVALID_VALUE: RINGTIDE_ROOT_PASSWORD_FILE is empty: set it to a file name, or unset it\n",
  });
});
