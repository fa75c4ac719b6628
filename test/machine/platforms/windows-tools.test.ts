import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { addressOf, type LocalNode } from "@ringtide/cli";
import { freePort } from "@ringtide/testkit/testing";
import pg from "pg";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { flagsOf } from "../../smoke/support/programs.ts";
import { columnOf } from "../../support/export/programs.ts";
import { portsFor } from "../../support/ports.ts";
import { Sql } from "../../support/sql.ts";
import { archiveOf } from "./support/archives.ts";
import { type ArchiveNode, clusterOf } from "./support/nodes.ts";
import { hasWine } from "./support/prerequisites.ts";
import { startScanner } from "./support/scanner.ts";
import { Windows } from "./support/windows.ts";

describe.runIf(hasWine("the tools on Windows"))("the batch files of the tools, under Wine", () => {
  let windows: Windows;
  let node: ArchiveNode;

  const connect = (address = node.rpc) => Sql.connect({ addresses: [address] });
  const run = (script: string, args: readonly string[], cwd?: string) =>
    windows.outputOf(script, ["-h", node.rpc, ...args], cwd);

  beforeAll(async () => {
    windows = await Windows.shared();
    [node] = await clusterOf([windows]);
    await node.start();
    return () => node.kill();
  });

  it("pass a statement with special characters to the shell, and return its exit code", async () => {
    await run("start-cli", ["-e", "INSERT INTO root.shell.d(time, s) VALUES (1, 'a & b | 水温 ^ (c) <d>!')"]);
    expect(await (await connect()).rows("SELECT s FROM root.shell.d")).toEqual([[1, "a & b | 水温 ^ (c) <d>!"]]);
    expect(await windows.ringtide(["sql", "-h", node.rpc, "-e", "SELECT FROM"]).finished()).toMatchObject({ code: 1 });
  });

  it("export CSV to an absolute path, and import it from a relative one", async () => {
    const [db, directory] = [await connect(), windows.newDirectory()];
    const select = "SELECT flow, state FROM root.csv.d";
    await db.run("INSERT INTO root.csv.d(time, flow, state) VALUES (1, 1.5, 'größer'), (2, -2.5, 'a, b')");
    const rows = await db.rows(select);
    await run("export-csv", ["-td", windows.pathOf(`${directory}/Prüfung 1`), "-q", select]);
    expect(readFileSync(`${directory}/Prüfung 1/dump0.csv`, "utf8")).toContain(',1.5,"größer"\n');

    await db.run("DELETE STORAGE GROUP root.csv");
    expect(await run("import-csv", [".\\Prüfung 1\\dump0.csv"], directory)).toContain("imported 2 rows");
    expect(await db.rows(select)).toEqual(rows);
  });

  it("export to Parquet two tables whose names differ only in case, and update them, under a scanner", async () => {
    const [db, lake] = [await connect(), windows.newDirectory()];
    await startScanner(windows, lake);
    const exportAndRead = async () => {
      await run("export-parquet", [windows.pathOf(lake)]);
      const folders = readdirSync(lake).filter((name) => /^root\.plant/i.test(name));
      const tables = await Promise.all(folders.map((folder) => columnOf(lake, folder, "device")));
      return tables.map((devices) => devices.toSorted().join()).sort();
    };
    await db.run("INSERT INTO root.Plant.a(time, s) VALUES (1, 1)", "INSERT INTO root.plant.b(time, s) VALUES (1, 2)");
    expect(await exportAndRead()).toEqual(["root.Plant.a", "root.plant.b"]);
    await db.run("INSERT INTO root.Plant.c(time, s) VALUES (1, 3)", "INSERT INTO root.plant.d(time, s) VALUES (1, 4)");
    expect(await exportAndRead()).toEqual(["root.Plant.a,root.Plant.c", "root.plant.b,root.plant.d"]);
  });

  it("export continuously with a collector and a SyncTool, and stop both", async () => {
    const [db, directory] = [await connect(), windows.newDirectory()];
    const [home, lake] = [windows.pathOf(directory), windows.pathOf(`${directory}/lake`)];
    const collecting = { endpoint: `127.0.0.1:${await freePort()}`, data_dirs: windows.pathOf(node.dataDirectory) };
    const writing = { nodes: node.rpc, "server.port": await freePort(), destinations: lake, commit_interval_ms: 500 };
    const collector = windows.start("start-data-collector", flagsOf({ home, ...collecting }));
    onTestFinished(() => collector.kill());
    const tool = windows.start("start-synctool", flagsOf({ home, ...writing }));
    onTestFinished(() => tool.kill());
    await Promise.all([collector.prints("collecting"), tool.prints("is now active")]);

    await db.run("INSERT INTO root.streamed.d(time, s) VALUES (1, 1.5)");
    await run("synctool-helper", ["create", "-t", "root.streamed", "-m", "2", "-d", lake]);
    const exported = () => columnOf(`${directory}/lake`, "root.streamed", "s");
    await expect.poll(exported).toEqual([1.5]);
    await db.run("INSERT INTO root.streamed.d(time, s) VALUES (1, 2.5)");
    await expect.poll(exported).toEqual([2.5]);

    await run("synctool-helper", ["delete", "-t", "root.streamed"]);
    for (const script of ["stop-synctool", "stop-data-collector"]) await windows.outputOf(script, ["--home", home]);
    expect(await Promise.all([tool.finished(), collector.finished()])).toMatchObject([{ code: 0 }, { code: 0 }]);
  });

  it("back up, and restore a new node and a database of the running one", async () => {
    const [db, store] = [await connect(), windows.pathOf(`${windows.newDirectory()}/backups`)];
    const select = "SELECT s FROM root.saved.d";
    await db.run("INSERT INTO root.saved.d(time, s) VALUES (1, 10), (2, 20)");
    expect(await run("backup", ["--to", store])).toMatch(/^backup 1 /);
    await db.run("INSERT INTO root.saved.d(time, s) VALUES (3, 30)", "DELETE FROM root.saved.d.s WHERE time = 1");
    expect(await run("backup", ["--to", store])).toMatch(/^backup 2 /);
    await windows.outputOf("backup", ["verify", "--deep", "--from", store]);
    await db.run("DELETE STORAGE GROUP root.saved");

    const [restored] = await clusterOf([windows]);
    onTestFinished(() => restored.kill());
    await windows.outputOf("restore", ["--from", store, ...restored.flags]);
    await restored.start();
    expect(await (await connect(restored.rpc)).rows(select)).toEqual([
      [2, 20],
      [3, 30],
    ]);

    await windows.outputOf("restore", ["--from", store, "--backup", "1", "--into", node.rpc, "-sg", "root.saved"]);
    expect(await db.rows(select)).toEqual([
      [1, 10],
      [2, 20],
    ]);
  });

  it("sync to a second cluster, which local-cluster.bat starts and stops, under a scanner", async () => {
    const [source, directory, [ports]] = [await connect(), windows.newDirectory(), await portsFor(1)];
    await startScanner(windows, directory);
    const local = (...args: string[]) => windows.outputOf("local-cluster", args, directory);
    const started = await local(
      "start",
      "--json",
      "--nodes",
      "1",
      "--base-port",
      String(ports?.meta),
      "--set",
      "is_sync_enable=true",
    );
    onTestFinished(async () => void (await local("stop")));
    const [target] = (JSON.parse(started.trim().split("\n").at(-1) ?? "") as { nodes: [LocalNode] }).nodes;
    const arrived = async () => (await connect(target.rpc)).rows("SELECT s FROM root.synced.d");

    const home = ["--home", windows.pathOf(directory)];
    const flags = flagsOf({
      ...{ data_dirs: windows.pathOf(node.dataDirectory), sync_storage_groups: "root.synced" },
      ...{ server_port: addressOf(target.sync ?? "").port, sync_period_in_second: 1 },
    });
    await source.run("INSERT INTO root.synced.d(time, s) VALUES (1, 10), (2, 20)");
    await windows.outputOf("start-sync-client", [...home, ...flags, "--once"]);
    expect(await arrived()).toEqual([
      [1, 10],
      [2, 20],
    ]);

    const client = windows.start("start-sync-client", [...home, ...flags]);
    onTestFinished(() => client.kill());
    await source.run("INSERT INTO root.synced.d(time, s) VALUES (3, 30)", "DELETE FROM root.synced.d.s WHERE time < 3");
    await expect.poll(arrived, { interval: 500 }).toEqual([[3, 30]]);
    await windows.outputOf("stop-sync-client", home);
    expect(await client.finished()).toMatchObject({ code: 0 });

    await local("stop");
    await expect(fetch(`http://${target.rpc}`)).rejects.toMatchObject({ cause: { code: "ECONNREFUSED" } });
    await local("start");
    expect(await arrived()).toEqual([[3, 30]]);
  });

  it("serve a join to a PostgreSQL client, once the second archive is unpacked", async () => {
    const [files, port] = [windows.newDirectory(), await freePort()];
    const args = ["-h", node.rpc, "--listen", `127.0.0.1:${port}`, "--files", windows.pathOf(files)];
    const withoutEngines = await windows.start("tables", args).finished();
    expect(withoutEngines).toMatchObject({ code: 1, err: expect.stringMatching(/ringtide-tables-.*win-x64\.zip/) });

    windows.unpack(archiveOf("win-x64", "ringtide-tables"));
    writeFileSync(`${files}/assets.csv`, "pump,maker\r\np1,Acme\r\n");
    await (await connect()).run("INSERT INTO root.joins.pumps.pump:p1(time, flow) VALUES (1, 1.5), (2, 3.5)");
    const gateway = windows.start("tables", args);
    onTestFinished(() => gateway.kill());
    await gateway.prints("ready: ");
    const client = new pg.Client({ host: "127.0.0.1", port, user: "root", password: "root", database: "ringtide" });
    await client.connect();
    onTestFinished(() => client.end());
    const join = "SELECT maker, avg(flow) FROM joins.pumps JOIN files.assets USING (pump) GROUP BY maker";
    expect((await client.query(join)).rows).toEqual([{ maker: "Acme", avg: 2.5 }]);
  });
});
