import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { loadConfig } from "@ringtide/common";
import { readCollectorFile, readConfigFiles, readSyncClientFile, readSyncToolFile } from "@ringtide/common/node";
import { describe, expect, it, onTestFinished } from "vitest";

function load(engineText: string, flags: Record<string, string> = {}, isWindows = false, clusterText = "") {
  const files = { clusterText, engineText, clusterFile: "c.properties", engineFile: "e.properties" };
  return loadConfig({ ...files, flags, isWindows }).config;
}

/** A directory with the given files. The node's two files are empty unless given. */
function directoryWith(files: Record<string, string>): string {
  const directory = mkdtempSync(`${tmpdir()}/ringtide-test-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [name, text] of Object.entries({
    "ringtide-cluster.properties": "",
    "ringtide-engine.properties": "",
    ...files,
  })) {
    mkdirSync(dirname(`${directory}/${name}`), { recursive: true });
    writeFileSync(`${directory}/${name}`, text);
  }
  return directory;
}

describe("a list of directories", () => {
  it.each([
    ['"/x/big disk"', ["/x/big disk"]],
    ["'/x/big disk'", ["/x/big disk"]],
    ["“/x/big disk”", ["/x/big disk"]],
    ["„/x/big disk“", ["/x/big disk"]],
    ["‘/x/big disk’", ["/x/big disk"]],
    ["`/x/big disk`", ["/x/big disk"]],
    ["/x/big disk  ", ["/x/big disk"]],
    ["/x/a # the SSD, isn't it", ["/x/a"]],
    ["/x/a\t// the SSD", ["/x/a"]],
    ["/x/a ; the SSD", ["/x/a"]],
    ["/x/a;", ["/x/a"]],
    ['"/x/a"; # the SSD', ["/x/a"]],
    ['"/x/disk #2" # quoted', ["/x/disk #2"]],
    ["/x/c#", ["/x/c#"]],
    ["/home/o'brien/data", ["/home/o'brien/data"]],
    ["'/x/$literal'", ["/x/$literal"]],
    ["./~", ["./~"]],
    ['"/a", "/b c"', ["/a", "/b c"]],
    ['"/a, /b"', ["/a", "/b"]],
    ['["/a", "/b"]', ["/a", "/b"]],
    ["[/a, /b] # two", ["/a", "/b"]],
  ])("is read from %s", (typed, expected) => {
    expect(load(`data_dirs=${typed}`).dataDirs).toEqual(expected);
  });

  it.each([
    ['"/x/big disk', "quote"],
    ['/x/big disk"', "quote"],
    ['"/x/big disk"/data', "quote"],
    ['/x/"big disk"/data', "quote"],
    ["/x/disk #2/data", "comment"],
    ["~/data", "not expanded"],
    ['"~/data"', "not expanded"],
    ["/a,~bob/data", "not expanded"],
    ["$HOME/data", "not expanded"],
    [`/data/$\{HOSTNAME}`, "not expanded"],
    ["%USERPROFILE%/data", "not expanded"],
    ["D:\\data", "Windows"],
    ["D:/data", "Windows"],
    ["\\\\server\\share", "Windows"],
    ["/x/big\\ disk", "backslash"],
    ["/a,\\", "backslash"],
    ["/a;/b", "commas"],
    ["/a:/b", "commas"],
    ["/a /b", "commas"],
    ["/a，/b", "commas"],
    ["file:///x/a", "URL"],
    ["=/x/a", "="],
    ["\u202a/x/a", "invisible"],
    ["/x/gr\ufffdn", "UTF-8"],
    ['""', "expected a comma-separated list"],
    ["/a,,/b", "expected a comma-separated list"],
  ])("is refused as %s", (typed, cause) => {
    const message = expect.stringMatching(new RegExp(`^e.properties:1: data_dirs=.* is not allowed; .*${cause}`));
    expect(() => load(`data_dirs=${typed}`)).toThrow(
      expect.objectContaining({ code: "CONFIG_INVALID_VALUE", message }),
    );
  });

  it("may have Windows paths on Windows, but no escapes of Java", () => {
    expect(load('data_dirs="D:\\big disk\\", E:/data', {}, true).dataDirs).toEqual(["D:\\big disk\\", "E:/data"]);
    expect(() => load("data_dirs=D\\:\\\\data", {}, true)).toThrow("backslash");
  });

  it("has no comments or variables in a flag, which a shell has already read", () => {
    const read = (value: string) => load("", { data_dirs: value }).dataDirs;
    expect(read('"/x/big disk"')).toEqual(["/x/big disk"]);
    for (const value of ["/x/a # b", "/x/a;", "/x/$a", '/x/"a"/b']) expect(read(value)).toEqual([value]);
    for (const value of ["~/data", "$HOME/data", "$(DATA)/x", "D:\\data"])
      expect(() => read(value)).toThrow("not allowed");
  });
});

it("keys of all types may have quotes and comments", () => {
  const engine = 'time_zone="Europe/Berlin" # CET\nlog_level=warn;\nlog_dir= # none\ndefault_ttl = 5 # ms';
  const cluster = 'cluster_rpc_port="55561"\nseed_nodes="[::1]:1:3:5", "b:1:3:5" # all\naudit_log=\'a b.log\'';
  expect(load(engine, {}, false, cluster)).toMatchObject({
    timeZone: "Europe/Berlin",
    logLevel: "warn",
    logDir: "",
    defaultTtl: 5,
    clusterRpcPort: 55561,
    seedNodes: [{ host: "::1" }, { host: "b" }],
    auditLog: "a b.log",
  });
  expect(() => load("log_dir=/a,/b")).toThrow("one path");
  for (const typed of ["[]", "#10.0.0.1"]) expect(() => load(`ip_white_list=${typed}`)).toThrow("not allowed");
});

it.each(['"abc"', "'abc'", "abc#def", "#abc", "abc;", '"abc', "$HOME", "[a,b]"])(
  "the secret %s stays as it is",
  (secret) => {
    expect(load(`internal_secret=${secret}`).internalSecret).toBe(secret);
    expect(load("", { internal_secret: secret }).internalSecret).toBe(secret);
  },
);

it("a secret is refused with a comment behind it, and so is a file in UTF-16", () => {
  expect(() => load("internal_secret=abc # ours")).toThrow(/^(?!.*abc).*comment/);
  expect(() => load(Buffer.from("\ufeffdata_dirs=/a\r\n", "utf16le").toString())).toThrow("save it as UTF-8");
});

it("the sync and export programs read values like a node", () => {
  const directory = directoryWith({
    "ringtide-sync-client.properties": `data_dirs="/x/big disk"\nuser="bob" # of the target\nproxy=http://a:"b#;@c
sync_storage_groups=root."a # b", "root.c" # two\ntarget_path=root."f 7"`,
    "synctool.properties": "work_dir=~/work",
    "data_collector.flags": "--collector_datadir='/x/big disk' # links",
  });
  expect(readSyncClientFile({ directory, flags: {} })).toMatchObject({
    dataDirs: ["/x/big disk"],
    user: "bob",
    proxy: 'http://a:"b#;@c',
    syncStorageGroups: ['root."a # b"', "root.c"],
    targetPath: 'root."f 7"',
  });
  expect(() => readSyncToolFile({ path: `${directory}/synctool.properties`, flags: {} })).toThrow("not expanded");
  const { config } = readCollectorFile({ path: `${directory}/data_collector.flags`, flags: {} });
  expect(config.collectorDatadir).toBe("/x/big disk");
});

describe("files that release 0.6.0 stored under the literal value", () => {
  it.each([
    ["data_dirs", '"big disk"', '"big disk"', "big disk"],
    ["data_dirs", "data, more # an SSD", "more # an SSD", "more"],
    ["log_dir", "log;", "log;", "log"],
    ["alert_receivers_file", "'receivers'", "'receivers'", "receivers"],
  ])("keep a node with %s=%s from starting without them", (key, typed, literal, meant) => {
    const home = directoryWith({ "ringtide-engine.properties": `${key}=${typed}`, [`${literal}/file`]: "" });
    const read = () => readConfigFiles({ directory: home, home, flags: {} });
    expect(read).toThrow(`${home}/${literal} exists`);
    renameSync(`${home}/${literal}`, `${home}/${meant}`);
    expect(read).not.toThrow();
  });

  it("can stay where they are, as the errors say", () => {
    for (const literal of ['"/x/big disk"', "~/data", "/x/disk #2", "'a'"])
      expect(load(`data_dirs='${literal}'`).dataDirs).toEqual([literal]);
    expect(() => load("data_dirs=~/data")).toThrow(/already run with this value.*single quotes/);
  });
});
