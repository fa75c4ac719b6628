import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, constants, mkdtempSync, openSync, read, rmdirSync, writeSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { createDisk } from "@ringtide/common/node";
import { HANG_LIMIT_MS, letTimePass } from "@ringtide/testkit/testing";
import { afterAll, expect, it } from "vitest";
import { spaceFrom } from "../src/node/disk-errors.ts";
import { checkRoom } from "../src/node/kv-store.ts";

const BLOCKS = 1000n;
const AVAILABLE = 250n;
const TRANSFER_BYTES = 1024 * 1024;
const BLOCK_BYTES = 4096;

/** The requests of FUSE, the protocol for file systems in user space, that come before an answer to statfs. */
const Opcode = { getAttributes: 3, statfs: 17, init: 26, openDirectory: 27, readDirectory: 28 } as const;

function answerTo(opcode: number): Buffer | undefined {
  if (opcode === Opcode.init) {
    const init = Buffer.alloc(64);
    init.writeUInt32LE(7, 0); // the protocol's version: 7.31
    init.writeUInt32LE(31, 4);
    init.writeUInt32LE(4096, 20); // largest write
    return init;
  }
  if (opcode === Opcode.getAttributes) {
    const attributes = Buffer.alloc(104);
    attributes.writeBigUInt64LE(1n, 16); // inode
    attributes.writeUInt32LE(0o40755, 76); // a directory
    attributes.writeUInt32LE(1, 80); // links
    return attributes;
  }
  if (opcode === Opcode.openDirectory) return Buffer.alloc(16);
  if (opcode === Opcode.readDirectory) return Buffer.alloc(0); // the end of the directory
  if (opcode !== Opcode.statfs) return undefined;
  const space = Buffer.alloc(80);
  for (const [i, count] of [BLOCKS, AVAILABLE, AVAILABLE].entries()) space.writeBigUInt64LE(count, i * 8);
  for (const [i, value] of [TRANSFER_BYTES, 255, BLOCK_BYTES].entries()) space.writeUInt32LE(value, 40 + i * 4);
  return space;
}

/** Answers the kernel from the mount until the file system is unmounted. */
async function serve(fd: number): Promise<void> {
  const request = Buffer.alloc(256 * 1024);
  for (;;) {
    try {
      await promisify(read)(fd, request, 0, request.length, null);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === "ENODEV") closeSync(fd); // it was unmounted
      if (code !== "EPERM") return;
      await letTimePass(5); // not mounted yet
      continue;
    }
    const body = answerTo(request.readUInt32LE(4));
    const head = Buffer.alloc(16);
    head.writeUInt32LE(16 + (body?.length ?? 0), 0);
    head.writeInt32LE(body === undefined ? -38 : 0, 4); // ENOSYS
    request.copy(head, 8, 8, 16);
    try {
      writeSync(fd, Buffer.concat([head, body ?? Buffer.alloc(0)]));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error; // nobody waits for this answer any more
    }
  }
}

const directory = mkdtempSync(join(tmpdir(), "ringtide-fuse-"));
const device = openDevice();
const isMounted = device !== undefined && (await mountThrough(device));
if (!isMounted)
  console.warn("SKIPPED: free room in blocks that are not of the transfer size. No FUSE can be mounted here.");

/** Mounts the file system. The mounting program asks for its root, and gets an answer here. */
async function mountThrough(fd: number): Promise<boolean> {
  const options = "fd=3,rootmode=40000,user_id=0,group_id=0";
  const mounting = spawn("mount", ["-i", "-t", "fuse", "-o", options, "space-test", directory], {
    stdio: ["ignore", "ignore", "ignore", fd],
    timeout: HANG_LIMIT_MS,
    killSignal: "SIGKILL",
  });
  const ended = once(mounting, "exit");
  void serve(fd);
  return (await ended)[0] === 0;
}

function openDevice(): number | undefined {
  try {
    return openSync("/dev/fuse", constants.O_RDWR);
  } catch {
    return undefined;
  }
}

afterAll(() => {
  if (isMounted) spawnSync("umount", ["-l", directory]);
  else if (device !== undefined) closeSync(device);
  rmdirSync(directory);
});

it.runIf(isMounted)("counts free space in the file system's blocks, not in the best size for transfers", async () => {
  const right = { freeBytes: Number(AVAILABLE) * BLOCK_BYTES, totalBytes: Number(BLOCKS) * BLOCK_BYTES };
  expect(await createDisk().space(directory)).toEqual(right);
  const { frsize: _, ...withoutSize } = await statfs(directory);
  expect(await spaceFrom(directory, withoutSize)).toEqual(right);
});

it.runIf(isMounted)("a key-value store does the same when it checks the disk space for reopening", async () => {
  await expect(checkRoom(directory)).rejects.toMatchObject({
    code: "DISK_FULL",
    details: { freeBytes: Number(AVAILABLE) * BLOCK_BYTES },
  });
});
