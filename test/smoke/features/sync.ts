import { writeFileSync } from "node:fs";
import { addressOf } from "@ringtide/cli";
import { expect, it } from "vitest";
import type { LocalCluster } from "../../support/local-cluster.ts";
import { runScript } from "../../support/scripts.ts";
import { flagsOf, scratchDirectory } from "../support/programs.ts";
import type { SecuredNode } from "../support/secured-node.ts";

const DEVICES = ["a", "b", "c", "d"];

export function syncScenarios(source: LocalCluster, target: SecuredNode): void {
  it("sends rows, changes and deletions, and reports a row that differs at the target", async () => {
    const [from, to, home] = [await source.connect(), await target.loginAsRoot(), scratchDirectory()];
    const privileges = "INSERT_TIMESERIES, CREATE_TIMESERIES, DELETE_TIMESERIES, READ_TIMESERIES, SET_STORAGE_GROUP";
    await to.run("CREATE USER factory 'secret'", `GRANT USER factory PRIVILEGES ${privileges} ON root.far`);
    writeFileSync(`${home}/password`, "secret\n", { mode: 0o600 });
    const flags = flagsOf({
      ...{ home, data_dirs: source.node(1).dataDirectory, sync_storage_groups: "root.synced" },
      ...{ server_port: addressOf(target.node(1).sync ?? "").port, tls_ca: target.caFile },
      ...{ user: "factory", password_file: "password", target_path: "root.far" },
    });
    const sync = (mode: string) => runScript("start-sync-client.sh", [...flags, mode]);
    const insert = (values: string) =>
      from.run(...DEVICES.map((device) => `INSERT INTO root.synced.${device}(time, s) VALUES ${values}`));
    const arrived = () => to.rows("SELECT s FROM root.far.** ALIGN BY DEVICE");
    const inEachDevice = (points: Readonly<Record<number, number>>) =>
      DEVICES.flatMap((device) =>
        Object.entries(points).map(([time, value]) => [Number(time), `root.far.synced.${device}`, value]),
      );

    await from.run("INSERT INTO root.unsynced.d(time, s) VALUES (1, 1)");
    await insert("(1, 10), (2, 20), (3, 30)");
    expect(await sync("--once")).toMatchObject({ code: 0 });
    expect(await arrived()).toEqual(inEachDevice({ 1: 10, 2: 20, 3: 30 }));

    await insert("(3, 31), (4, 40)");
    await from.run("DELETE FROM root.synced.*.s WHERE time = 2");
    expect(await sync("--verify")).toMatchObject({ code: 0 });
    expect(await arrived()).toEqual(inEachDevice({ 1: 10, 3: 31, 4: 40 }));

    await to.run("INSERT INTO root.far.synced.b(time, s) VALUES (1, 11)");
    expect(await sync("--verify")).toMatchObject({ code: 1, out: expect.stringContaining("synced.b.s") });
  });
}
