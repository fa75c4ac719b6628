import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readSyncClientFile } from "@ringtide/common/node";
import { expect, it, onTestFinished } from "vitest";

function read(content: string, flags: Record<string, string> = {}, name = "ringtide-sync-client.properties") {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-conf-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, name), content);
  return readSyncClientFile({ directory, flags });
}

it("has the keys and defaults that users of such clients know", () => {
  expect(read("")).toMatchObject({
    ...{ serverIp: ["127.0.0.1"], serverPort: 5555, syncPeriodInSecond: 600, syncStorageGroups: [] },
    ...{ maxNumberOfSyncFileRetry: 5, syncDeletes: true, targetPath: "root", maxBytesPerSecond: 0 },
  });
});

it("reads a file as people save it, and flags over it", () => {
  const saved = "\ufeff# sites\r\n server_ip = 10.0.0.1, centre.example \r\nsync_storage_groups=root.a,root.b\r\n\r\n";
  const config = read(saved, { sync_period_in_second: "10" }, "iotdb-sync-client.properties");
  expect(config).toMatchObject({
    serverIp: ["10.0.0.1", "centre.example"],
    syncStorageGroups: ["root.a", "root.b"],
    syncPeriodInSecond: 10,
  });
});

it.each([
  ["server_prt=1", "closest match is server_port"],
  ["server_port=0", "1 to 65535"],
  ["server_port=1\nserver_port=2", "already set"],
  ["target_path=a.b", "a path"],
  ["sync_storage_groups=root.a,,root.b", "list of paths"],
  ["server_ip=", "host names"],
  ["server_ip=10.0.0.1:5555", "host names"],
])("refuses %j with file and line", (content, problem) => {
  expect(() => read(content)).toThrow(new RegExp(`sync-client.properties:\\d+: .*${problem}`));
});

it("needs no file, unless a directory is named", () => {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-conf-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  mkdirSync(join(directory, "conf"));
  expect(() => readSyncClientFile({ directory, flags: {} })).toThrow("specify the configuration directory with -c");
  expect(readSyncClientFile({ flags: { server_ip: "10.0.0.1" } }).serverIp).toEqual(["10.0.0.1"]);
});
