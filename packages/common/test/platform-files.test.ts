import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { utf8Bytes, wrapDisk } from "@ringtide/common";
import { createDisk, diskError, openLevelKv, prepareDataDirectory, protectNewDirectory } from "@ringtide/common/node";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { retrySync, retryWhileInUse } from "../src/node/platform/files.ts";

function newDirectory(): string {
  const directory = mkdtempSync(`${tmpdir()}/ringtide-platform-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

const systemError = (code: string): Error => Object.assign(new Error(code), { code });

/** Observes Node's `datasync`. No file system that a test can create fails it on demand. */
async function spyOnSyncs() {
  const handle = await open(import.meta.filename);
  const spy = vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, "datasync");
  await handle.close();
  onTestFinished(() => spy.mockRestore());
  return spy;
}

describe.each(["unix", "windows"] as const)("a durable write on %s", (platform) => {
  async function newFile() {
    const path = `${newDirectory()}/log`;
    return { path, file: await createDisk({ platform }).open(path, "create"), syncs: await spyOnSyncs() };
  }

  it("is synced after its bytes are written, and before the file closes", async () => {
    const { path, file, syncs } = await newFile();
    const synced: string[] = [];
    syncs.mockImplementation(async () => void synced.push(readFileSync(path, "utf8")));
    const writes = ["a", "b", "c"].map((text, i) => file.writeDurably([utf8Bytes(text)], i));
    await file.close();
    expect(synced).toEqual(["a", "ab", "abc"]);
    await Promise.all(writes);
  });

  it("can be repeated after its sync met a full disk", async () => {
    const { path, file, syncs } = await newFile();
    await file.write([utf8Bytes("a")], 0);
    await file.datasync();
    syncs.mockRejectedValueOnce(systemError("ENOSPC"));
    await expect(file.writeDurably([utf8Bytes("b")], 1)).rejects.toMatchObject({ code: "DISK_FULL" });
    await file.writeDurably([utf8Bytes("b")], 1);
    await file.close();
    expect([readFileSync(path, "utf8"), syncs.mock.calls.length]).toEqual(["ab", 3]);
  });

  it.each([
    ["ENOSPC", "while another write was not synced", true],
    ["EIO", "at all", false],
  ])("cannot be repeated after %s %s", async (errno, _, hasPlainWrite) => {
    const { file, syncs } = await newFile();
    if (hasPlainWrite) await file.write([utf8Bytes("a")], 0);
    syncs.mockRejectedValueOnce(systemError(errno));
    await expect(file.writeDurably([utf8Bytes("b")], 1)).rejects.toThrow(errno);
    await expect(file.writeDurably([utf8Bytes("b")], 1)).rejects.toThrow("an earlier datasync of it failed");
    await file.close();
  });
});

it.each([
  ["linux", 0],
  ["unix", 1],
] as const)("on %s, a synced write of LevelDB is followed by %i syncs of its directory", async (platform, count) => {
  const directory = newDirectory();
  let synced: string[] = [];
  const fsyncObserver = (path: string) => () => void synced.push(path);
  const kv = await openLevelKv(directory, undefined, { platform, fsyncObserver });
  synced = [];
  for (const sync of [false, true])
    await kv.write([{ op: "put", key: utf8Bytes("k"), value: utf8Bytes("v") }], { sync });
  await kv.close();
  expect(synced).toEqual(Array(count).fill(directory));
});

describe("a file that another program holds", () => {
  it.each([
    ["windows", "EBUSY", 3],
    ["windows", "EPERM", 3],
    ["windows", "ENOENT", 1],
    ["linux", "EBUSY", 1],
  ] as const)("on %s, an operation that fails twice with %s runs %i times", async (platform, errno, attempts) => {
    const run = vi.fn(async () => "done");
    run.mockRejectedValueOnce(systemError(errno)).mockRejectedValueOnce(systemError(errno));
    const onRetried = vi.fn();
    const outcome = await retryWhileInUse(run, { platform, onRetried }).catch((error: Error) => error.message);
    expect([outcome, run.mock.calls.length]).toEqual([attempts === 1 ? errno : "done", attempts]);
    expect(onRetried.mock.calls).toEqual(attempts === 1 ? [] : [[{ retries: 2, waitedMs: 15 }]]);
  });

  it.each([
    ["windows", "EBUSY", 5000, "done", 3],
    ["windows", "EPERM", 5, "EPERM", 2],
    ["windows", "ENOENT", 5000, "ENOENT", 1],
    ["linux", "EBUSY", 5000, "EBUSY", 1],
  ] as const)(
    "on %s, two synchronous failures with %s and a limit of %i ms give %s",
    (platform, errno, limitMs, outcome, attempts) => {
      let calls = 0;
      const run = () => {
        if (++calls <= 2) throw systemError(errno);
        return "done";
      };
      if (outcome === "done") expect(retrySync(run, platform, limitMs)).toBe(outcome);
      else expect(() => retrySync(run, platform, limitMs)).toThrow(outcome);
      expect(calls).toBe(attempts);
    },
  );

  // Linux refuses a hard link to a directory with EPERM.
  it("cannot be told from a missing permission, which keeps its code after the limit", async () => {
    const directory = newDirectory();
    const disk = createDisk({ platform: "windows", retryLimitMs: 20 });
    await expect(disk.link(directory, `${directory}/link`)).rejects.toMatchObject({
      code: "DISK_DENIED",
      details: { errno: "EPERM" },
      message: expect.stringContaining("has no permission, or another program has the file open"),
    });
  });
});

describe("a new data directory on Windows", () => {
  /** Installs a script as Windows' icacls, and returns the file that records its arguments. */
  function installIcacls(ending = ""): string {
    const root = newDirectory();
    mkdirSync(`${root}/System32`);
    const script = `#!/bin/sh\nprintf '%s\\n' "$*" >>"${root}/calls"\n${ending}\n`;
    writeFileSync(`${root}/System32/icacls.exe`, script, { mode: 0o755 });
    vi.stubEnv("SystemRoot", root);
    onTestFinished(() => void vi.unstubAllEnvs());
    return `${root}/calls`;
  }

  it("is restricted once, and stays empty", async () => {
    const calls = installIcacls();
    const directory = `${newDirectory()}/a/data`;
    for (const _ of ["first start", "second start"]) await prepareDataDirectory(createDisk(), directory, "windows");
    const grants = ["S-1-3-4", "S-1-5-18", "S-1-5-32-544"].map((sid) => `/grant:r *${sid}:(OI)(CI)F`).join(" ");
    expect(readFileSync(calls, "utf8")).toBe(`${directory.replaceAll("/", "\\")} /inheritance:r ${grants}\n`);
    expect(readdirSync(directory)).toEqual([]);
  });

  it("is not left open to all if icacls fails", async () => {
    installIcacls("echo 'Access is denied.' >&2; exit 5");
    const directory = `${newDirectory()}/data`;
    await expect(protectNewDirectory(directory, "windows")).rejects.toMatchObject({
      code: "DISK_DENIED",
      message: expect.stringContaining("(Access is denied.): create the directory yourself"),
    });
    expect(existsSync(directory)).toBe(false);
  });

  it("needs hard links, but no free space", async () => {
    const directory = newDirectory();
    const failing = (errno: string) =>
      wrapDisk(createDisk(), { link: (path) => Promise.reject(diskError("link", path, systemError(errno))) });
    await expect(prepareDataDirectory(failing("EISDIR"), directory, "windows")).rejects.toMatchObject({
      code: "UNSUPPORTED",
      message: expect.stringContaining("without hard links"),
    });
    await prepareDataDirectory(failing("ENOSPC"), directory, "windows");
    await prepareDataDirectory(failing("ENOTSUP"), directory, "linux");
    expect(readdirSync(directory)).toEqual([]);
  });
});
