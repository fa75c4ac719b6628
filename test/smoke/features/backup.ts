import { readdirSync, statSync, writeFileSync } from "node:fs";
import { addressOf } from "@ringtide/cli";
import { type MqttRulesReport, operate } from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import { restoreCluster } from "../../support/backups.ts";
import { flip } from "../../support/damage.ts";
import { LocalCluster } from "../../support/local-cluster.ts";
import { runScript } from "../../support/scripts.ts";
import type { Sql } from "../../support/sql.ts";
import { scratchDirectory } from "../support/programs.ts";

const DEVICES = Array.from({ length: 8 }, (_, i) => `root.saved.d${i}`);

/** Runs the queries whose results must be the same in the original cluster and the restored one. */
const contentOf = (db: Sql) =>
  Promise.all(
    [
      "SELECT s FROM root.saved.* ALIGN BY DEVICE",
      "SHOW TIMESERIES root.saved",
      "SHOW TTL ON root.saved",
      "SHOW STORAGE GROUP",
      "COUNT TIMESERIES",
    ].map((statement) => db.rows(statement)),
  );

export function backupScenarios(cluster: LocalCluster): void {
  it("restores an encrypted, incremental backup to one new node, and a storage group into the running cluster", async () => {
    const [db, directory] = [await cluster.connect(), scratchDirectory()];
    const [store, keyFile] = [`${directory}/store`, `${directory}/key`];
    writeFileSync(keyFile, `${"5a".repeat(32)}\n`, { mode: 0o600 });
    const from = ["--from", store, "--key-file", keyFile];
    const backUp = () => runScript("backup.sh", ["--to", store, "--key-file", keyFile, "-h", cluster.node(1).rpc]);
    const insert = (values: string) => db.run(...DEVICES.map((d) => `INSERT INTO ${d}(time, s) VALUES ${values}`));

    await db.run("CREATE TIMESERIES root.saved.d0.s(speed) DOUBLE TAGS(unit='rpm')");
    await insert("(1, 1), (2, 2), (3, 3)");
    expect(await backUp()).toMatchObject({ code: 0, out: expect.stringMatching(/^backup 1 /) });
    const rule = { topics: "saved/#", settings: ["time=ts"] };
    await operate(addressOf(cluster.node(1).rpc), { do: "setMqttRule", ...rule });
    await insert("(3, 30), (4, 40)");
    await db.run("DELETE FROM root.saved.*.s WHERE time = 2", "SET TTL TO root.saved 9000000000000");
    expect(await backUp()).toMatchObject({ code: 0, out: expect.stringMatching(/^backup 2 /) });
    const saved = await contentOf(db);
    expect(saved[0]).toEqual(
      DEVICES.flatMap((device) => [
        [1, device, 1],
        [3, device, 30],
        [4, device, 40],
      ]),
    );
    await db.run("DELETE STORAGE GROUP root.saved");

    const restored = new LocalCluster((await restoreCluster({ nodes: 1, words: from })).directory);
    onTestFinished(() => restored.destroy());
    expect(await contentOf(await restored.connect())).toEqual(saved);
    const { rules } = await operate<MqttRulesReport>(addressOf(restored.node(1).rpc), { do: "mqttRules" });
    expect(rules).toContainEqual(rule);

    const part = ["--into", cluster.node(1).rpc, "-sg", "root.saved", "--backup", "1"];
    expect(await runScript("restore.sh", [...from, ...part])).toMatchObject({ code: 0 });
    expect(await db.rows("SELECT s FROM root.saved.* ALIGN BY DEVICE")).toEqual(
      DEVICES.flatMap((device) => [1, 2, 3].map((time) => [time, device, time])),
    );
  });

  it("verifies a backup, and finds a flipped bit in it", async () => {
    await (await cluster.connect()).run("INSERT INTO root.checked.d(time, s) VALUES (1, 1)");
    const store = `${scratchDirectory()}/store`;
    const verify = () => runScript("backup.sh", ["verify", "--deep", "--from", store]);
    expect(await runScript("backup.sh", ["--to", store, "-h", cluster.node(1).rpc])).toMatchObject({ code: 0 });
    expect(await verify()).toMatchObject({ code: 0 });
    const [name = ""] = readdirSync(`${store}/objects`);
    flip(`${store}/objects/${name}`, statSync(`${store}/objects/${name}`).size >> 1);
    expect(await verify()).toMatchObject({ code: 1, out: expect.stringContaining(name) });
  });
}
