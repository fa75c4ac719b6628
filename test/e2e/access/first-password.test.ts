import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { connect, fetchRing } from "@ringtide/client";
import { asRingtideError } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { prints, Seeds } from "../../support/seeds.ts";

const READY = "ready: clients on";
const FIRST = "it's my \\ first ö";
const HERE = "127.0.0.1";
const ALL = [0, 1, 2];

const named = (path: string) => ({ env: { RINGTIDE_ROOT_PASSWORD_FILE: path } });

function withFile({ directory }: Seeds, content: string | Uint8Array, mode = 0o600) {
  writeFileSync(`${directory}/password`, content, { mode });
  return named(`${directory}/password`);
}

/** Calls a node as root with this password, or anonymously. Returns "served" or the error code. */
async function answer(seeds: Seeds, node: number, password?: string): Promise<string> {
  const address = { host: HERE, port: seeds.portsOf(node).rpc };
  return fetchRing(address, password === undefined ? {} : { user: "root", password }).then(
    () => "served",
    (error: unknown) => asRingtideError(error).code,
  );
}

async function change(seeds: Seeds, password: string, to: string): Promise<void> {
  const session = await connect({ addresses: [`${HERE}:${seeds.portsOf(0).rpc}`], user: "root", password });
  await session.execute(`ALTER USER root SET PASSWORD '${to}'`);
  await session.close();
}

async function startAll(seeds: Seeds, options: Parameters<Seeds["start"]>[1] = {}) {
  const nodes = ALL.map((node) => seeds.start(node, options));
  for (const node of nodes) await prints(node, READY);
  for (const node of ALL) await seeds.says(node, "200 ready");
  return nodes;
}

it("sets root's password before a new cluster serves any client, and keeps a later password", async () => {
  const seeds = await Seeds.of([HERE, HERE, HERE]);
  const file = withFile(seeds, FIRST);
  const heard = new Set<string>();
  const callers = ALL.map((node) =>
    eventually("the node asks for a password", async () => {
      const said = await answer(seeds, node);
      heard.add(said);
      return said === "UNAUTHENTICATED";
    }),
  );
  const [nodes] = await Promise.all([startAll(seeds, file), ...callers]);
  expect(heard).not.toContain("served");
  for (const node of ALL) {
    expect(await answer(seeds, node, FIRST)).toBe("served");
    expect(await answer(seeds, node, "root")).toBe("UNAUTHENTICATED");
  }
  expect(nodes.map(({ out, err }) => out + err).join()).not.toContain("my \\\\ first");

  await change(seeds, FIRST, "the second");
  for (const node of nodes) await node.end();
  const again = await startAll(seeds, file);
  for (const node of ALL) expect(await answer(seeds, node, "the second")).toBe("served");
  expect(await answer(seeds, 0, FIRST)).toBe("UNAUTHENTICATED");

  // From now on a node needs neither the file nor the others to start.
  for (const node of again) await node.end();
  rmSync(file.env.RINGTIDE_ROOT_PASSWORD_FILE);
  await prints(seeds.start(0, file), READY);
});

it("after a crash before the password is set, serves no client, says why, and sets it with a majority", async () => {
  const seeds = await Seeds.of([HERE, HERE, HERE]);
  // Create the state that such a crash leaves: the cluster is formed, and root has no password.
  for (const node of await startAll(seeds)) await node.end();
  const file = withFile(seeds, FIRST);
  const stopped = seeds.start(0, file);
  await seeds.says(0, "it serves no clients until root has its first password, which needs a majority of the nodes");
  await prints(stopped, "waiting to set the first password for root");
  expect(await answer(seeds, 0)).toBe("NET_UNREACHABLE");
  stopped.child.kill("SIGTERM");
  expect((await stopped.finished()).code).toBe(0);

  for (const node of [seeds.start(0, file), seeds.start(1, file)]) await prints(node, READY);
  expect(await answer(seeds, 0)).toBe("UNAUTHENTICATED");
  expect(await answer(seeds, 1, FIRST)).toBe("served");
});

it("a slow node does not overwrite a changed password with the first one", async () => {
  const seeds = await Seeds.of([HERE, HERE, HERE]);
  const [quick, , slow] = await startAll(seeds);
  await slow?.end();
  // A named pipe blocks the node after it has seen that root has no password, and before it proposes one.
  const pipe = `${seeds.directory}/pipe`;
  execFileSync("mkfifo", ["-m", "600", pipe]);
  const late = seeds.start(2, named(pipe));
  const held = await open(pipe, "w");
  await quick?.end();
  await prints(seeds.start(0, withFile(seeds, FIRST)), READY);
  await change(seeds, FIRST, "the second");
  await held.writeFile(FIRST);
  await held.close();
  await prints(late, READY);
  expect(await answer(seeds, 2, FIRST)).toBe("UNAUTHENTICATED");
  expect(await answer(seeds, 2, "the second")).toBe("served");
});

it.each([
  ["a line feed", `${FIRST}\n`],
  ["a byte order mark and Windows line endings", `\ufeff${FIRST}\r\n\r\n`],
])("reads the same password from a file with %s", async (_, content) => {
  const seeds = await Seeds.of([HERE]);
  await prints(seeds.start(0, withFile(seeds, content)), "first password for root set");
  await seeds.says(0, "200 ready");
  expect(await answer(seeds, 0, FIRST)).toBe("served");
});

it.each<readonly [string, (seeds: Seeds) => ReturnType<typeof named>, RegExp]>([
  ["is missing", ({ directory }) => named(`${directory}/password`), /^DISK_NOT_FOUND: /],
  ["is empty", (seeds) => withFile(seeds, ""), /^CONFIG_INVALID_VALUE: .*first line is empty/],
  ["has only a line end", (seeds) => withFile(seeds, "\ufeff\r\n"), /^CONFIG_INVALID_VALUE: .*first line is empty/],
  ["has too few characters", (seeds) => withFile(seeds, "abc\n"), /^ACCESS_INVALID: .*needs 4 to/],
  ["is UTF-16", (seeds) => withFile(seeds, Buffer.from(`\ufeff${FIRST}`, "utf16le")), /^CONFIG_INVALID_VALUE: .*UTF-8/],
  ["others may read", (seeds) => withFile(seeds, FIRST, 0o644), /^CONFIG_INVALID_VALUE: .*chmod 600/],
  [
    "is a directory",
    ({ directory }) => {
      mkdirSync(`${directory}/password`, { mode: 0o700 });
      return named(`${directory}/password`);
    },
    /^DISK_\w+: /,
  ],
])("rejects a file that %s, names it, and forms no cluster", async (_, file, says) => {
  const seeds = await Seeds.of([HERE]);
  const { code, err } = await seeds.start(0, file(seeds)).finished();
  expect({ code, err }).toEqual({ code: 1, err: expect.stringMatching(says) });
  expect(err).toContain(`${seeds.directory}/password (RINGTIDE_ROOT_PASSWORD_FILE)`);
  expect(existsSync(`${seeds.directory}/0/data/identity.json`)).toBe(false);
});

it("refuses a variable that names no file", async () => {
  const seeds = await Seeds.of([HERE]);
  expect(await seeds.start(0, named("")).finished()).toMatchObject({
    code: 1,
    err: "CONFIG_INVALID_VALUE: RINGTIDE_ROOT_PASSWORD_FILE is empty: set it to a file name, or unset it\n",
  });
});
