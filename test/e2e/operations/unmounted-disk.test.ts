/* Starts nodes whose data disk is a tmpfs that may not be mounted. The mounts exist only in the test's mount namespace. */

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { globSync, mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { promisify } from "node:util";
import { connect } from "@ringtide/client";
import { describe, expect, it, onTestFinished } from "vitest";
import { canTest } from "../../robustness/support/capabilities.ts";
import type { NodeProcess, StartOptions } from "../../robustness/support/node-process.ts";
import { nodesOn } from "../../support/nodes.ts";
import { runScript } from "../../support/scripts.ts";

const HERE = "127.0.0.1";
const NOT_MOUNTED = /^DISK_NOT_FOUND: .*, which is not mounted: mount its disk.* delete (.*\.note)$/m;
const OTHER_DISK = /^DISK_NOT_FOUND: .* is empty, and on another file system .* To start afresh.* delete (.*\.note)$/m;

/** A mount namespace that lasts until the end of the test. */
class Mounts {
  /** The prefix that runs a command in the namespace. */
  readonly command: readonly string[];
  readonly #directory: string;

  private constructor(directory: string, pid: number | undefined) {
    this.#directory = directory;
    this.command = ["nsenter", "--mount", `--target=${pid}`];
  }

  static async open(directory: string): Promise<Mounts> {
    const holder = spawn("unshare", ["--mount", "sh", "-c", "echo; exec cat"]);
    onTestFinished(() => void holder.kill());
    await once(holder.stdout, "data");
    return new Mounts(directory, holder.pid);
  }

  async run(...command: readonly string[]): Promise<void> {
    await promisify(execFile)("nsenter", [...this.command.slice(1), ...command]);
  }

  /** Returns the path of a new tmpfs. It stays mounted there, so its files survive an unmount elsewhere. */
  async disk(name: string): Promise<string> {
    const path = `${this.#directory}/disks/${name}`;
    mkdirSync(path, { recursive: true });
    await this.run("mount", "-t", "tmpfs", "tmpfs", path);
    return path;
  }

  async mount(source: string, mountPoint: string): Promise<void> {
    mkdirSync(mountPoint, { recursive: true });
    await this.run("mount", "--bind", source, mountPoint);
  }

  unmount(mountPoint: string): Promise<void> {
    return this.run("umount", mountPoint);
  }

  async start(node: NodeProcess, options: StartOptions = {}): Promise<void> {
    node.startWith({ ...options, command: this.command });
    await node.prints("ready: clients on");
  }

  /** Returns the error of a start that must fail. */
  async refusal(node: NodeProcess, options: StartOptions = {}): Promise<string> {
    node.startWith({ ...options, command: this.command });
    const hasStarted = node.prints("ready: clients on").then(
      () => true,
      () => false,
    );
    expect(await Promise.race([hasStarted, node.ended.then(() => false)])).toBe(false);
    expect((await node.ended).code).toBe(1);
    return node.output;
  }
}

async function execute({ rpc }: NodeProcess, sql: string): Promise<number> {
  const session = await connect({ addresses: [rpc] });
  try {
    return (await (await session.execute(sql)).toArray()).length;
  } finally {
    await session.close();
  }
}

const write = (node: NodeProcess): Promise<number> => execute(node, "INSERT INTO root.a.d(time, s) VALUES (1, 1)");
const countRows = (node: NodeProcess): Promise<number> => execute(node, "SELECT * FROM root.**");

function notesOf({ spec }: NodeProcess): string[] {
  return globSync("run/*.note", { cwd: spec.directory }).map((name) => `${spec.directory}/${name}`);
}

describe.skipIf(!canTest("a disk that is not mounted", "mount namespaces"))("a node without its data disk", () => {
  it("forms no cluster and joins none, until the disk is mounted or its note is deleted", async () => {
    const { directory, nodes } = await nodesOn([HERE]);
    const [node] = nodes;
    const mounts = await Mounts.open(directory);
    const disk = await mounts.disk("data");
    const mountPoint = `${directory}/mount point`;
    await mounts.mount(disk, mountPoint);
    node.dataDirectories = [`${mountPoint}/ringtide`];
    await mounts.start(node);
    await write(node);
    await node.kill();

    // A directory of 0.6.0 has no note.
    for (const note of notesOf(node)) rmSync(note);
    await mounts.start(node);
    await node.kill();

    await mounts.unmount(mountPoint);
    for (const options of [{}, { joins: true }, { replaces: true }, { settings: { cluster_rpc_ip: "localhost" } }])
      expect(await mounts.refusal(node, options)).toMatch(NOT_MOUNTED);
    expect(readdirSync(mountPoint)).toEqual([]);

    await mounts.mount(disk, mountPoint);
    await mounts.start(node);
    expect(await countRows(node)).toBe(1);
    await node.kill();

    // Whoever has moved the data to a new disk may have left the old files below the mount point.
    await mounts.unmount(mountPoint);
    await mounts.run("cp", "-a", `${disk}/ringtide`, mountPoint);
    expect(await mounts.refusal(node)).toMatch(/not mounted.* To use the data that is there now, delete/);
    rmSync(`${mountPoint}/ringtide`, { recursive: true });

    const [, note = ""] = NOT_MOUNTED.exec(await mounts.refusal(node)) ?? [];
    writeFileSync(note, "{");
    expect(await mounts.refusal(node)).toContain("the note of its disk is damaged");
    rmSync(note);
    await mounts.start(node);
    expect(await countRows(node)).toBe(0);
    expect(notesOf(node)).toEqual([]);
  });

  it("notices symbolic links and bind mounts, with several directories and a read-only, shared home", async () => {
    const { directory, nodes } = await nodesOn([HERE, HERE]);
    const [linked, bound] = nodes;
    const mounts = await Mounts.open(directory);
    const home = `${directory}/home`;
    mkdirSync(`${home}/run`, { recursive: true });
    await mounts.mount(home, home);
    await mounts.mount(`${home}/run`, `${home}/run`);
    await mounts.run("mount", "-o", "remount,bind,ro", home);
    const mountPoints = ["first", "second", "bound"].map((name) => `${directory}/${name}`);
    const [first = "", second = "", bindMount = ""] = mountPoints;
    await mounts.mount(await mounts.disk("first"), first);
    await mounts.mount(await mounts.disk("second"), second);
    await mounts.run("mkdir", `${first}/ringtide`, `${directory}/same file system`);
    symlinkSync(`${first}/ringtide`, `${directory}/link`);
    await mounts.mount(`${directory}/same file system`, bindMount);
    linked.dataDirectories = [`${directory}/link`, second];
    bound.dataDirectories = [bindMount];
    const options = { settings: { home } };
    await Promise.all(nodes.map((node) => mounts.start(node, options)));
    for (const node of nodes) await node.kill();

    for (const mountPoint of mountPoints) await mounts.unmount(mountPoint);
    for (const node of nodes) expect(await mounts.refusal(node, options)).toMatch(NOT_MOUNTED);
    expect(mountPoints.flatMap((mountPoint) => readdirSync(mountPoint))).toEqual([]);
  });

  it("refuses an empty volume of a container, but not a restored one", async () => {
    const { directory, nodes } = await nodesOn([HERE]);
    const [node] = nodes;
    const mounts = await Mounts.open(directory);
    await mounts.mount(await mounts.disk("data"), node.dataDirectory);
    await mounts.start(node);
    await write(node);
    const backups = `${directory}/backups`;
    const backup = await runScript("backup.sh", ["--to", backups, "-p", String(node.spec.ports.rpc)]);
    expect(backup).toMatchObject({ code: 0 });
    await node.kill();

    await mounts.unmount(node.dataDirectory);
    mkdirSync(`${directory}/mount point of the host`);
    await mounts.mount(`${directory}/mount point of the host`, node.dataDirectory);
    expect(await mounts.refusal(node)).toMatch(OTHER_DISK);
    expect(await mounts.refusal(node, { joins: true })).toMatch(OTHER_DISK);

    const flags = Object.entries(node.spec.flags).flatMap(([key, value]) => [`--${key}`, value]);
    const restore = await runScript("restore.sh", ["--from", backups, ...flags], { through: mounts.command });
    expect(restore).toMatchObject({ code: 0 });
    await mounts.start(node);
    expect(await countRows(node)).toBe(1);
  });

  it("needs no extra step to replace a node on a new disk, or to reuse the disk of a removed node", async () => {
    const { directory, nodes } = await nodesOn([HERE, HERE], 1);
    const [seed, node] = nodes;
    const mounts = await Mounts.open(directory);
    await mounts.mount(await mounts.disk("old"), node.dataDirectory);
    await mounts.start(seed);
    await mounts.start(node);
    const { meta } = node.spec.ports;
    const removal = await runScript("remove-node.sh", ["-p", String(seed.spec.ports.rpc), HERE, String(meta)]);
    expect(removal).toMatchObject({ code: 0 });
    await node.ended;
    await mounts.run("find", node.dataDirectory, "-mindepth", "1", "-delete");
    await mounts.start(node);
    await node.kill();

    await mounts.unmount(node.dataDirectory);
    await mounts.mount(await mounts.disk("new"), node.dataDirectory);
    // Whether the cluster can do without the old node is its own decision, so the start only has to reach that point.
    node.startWith({ replaces: true, command: mounts.command });
    await node.prints("serving HTTP");
  });
});
