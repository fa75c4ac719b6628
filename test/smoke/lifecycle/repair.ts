import { existsSync, readFileSync } from "node:fs";
import { basename } from "node:path";
import type { JobReport } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { caughtUp, filesEverywhere } from "../../support/cluster.ts";
import { dataFilesIn, flip, partsOf } from "../../support/damage.ts";
import type { LocalCluster } from "../../support/local-cluster.ts";
import type { Cells } from "../../support/sql.ts";
import { Load } from "../support/load.ts";

const DAMAGED_NODE = 2;
const ROWS = 5000;

interface DamagedFile {
  readonly name: string;
  /** The device's rows in the file. */
  readonly rows: readonly Cells[];
  /** Returns true once the file has its original bytes again. */
  readonly isRepaired: () => boolean;
}

export function repairScenarios(cluster: LocalCluster): void {
  /** Flushes rows of a device to a file, and flips one bit in their block on one node. */
  async function damageFileOf(device: string): Promise<DamagedFile> {
    const db = await cluster.connect();
    const { dataDirectory } = cluster.node(DAMAGED_NODE);
    const earlier = dataFilesIn(dataDirectory);
    const times = Array.from({ length: ROWS }, (_, time) => time);
    // These values do not compress, so they fill most of the largest new file.
    await db.session.insert({ device, times, columns: [{ name: "v", type: "DOUBLE", values: times.map(Math.sin) }] });
    await db.run("FLUSH");
    await caughtUp(cluster.addresses);
    await filesEverywhere(cluster.addresses);
    const path = `${dataDirectory}/groups/${dataFilesIn(dataDirectory).find((file) => !earlier.includes(file))}`;
    const intact = readFileSync(path);
    flip(path, partsOf(intact).index >> 1);
    return {
      name: basename(path),
      rows: times.map((time) => [time, Math.sin(time)]),
      isRepaired: () => existsSync(path) && readFileSync(path).equals(intact),
    };
  }

  it("a query that hits a damaged block returns the right rows, and the node repairs the file", async () => {
    const { rows, isRepaired } = await damageFileOf("root.damaged.read");
    const load = await Load.start(cluster, "root.damaged");
    const node = await cluster.connect({ addresses: [cluster.node(DAMAGED_NODE).rpc] });
    await node.run("CLEAR CACHE");
    expect(await node.rows("SELECT v FROM root.damaged.read", { consistency: "weak" })).toEqual(rows);
    await eventually("the file is repaired", isRepaired);
    await load.stopAndVerify();
  });

  it("nodetool repair finds and repairs damage that no query has hit", async () => {
    const { name, isRepaired } = await damageFileOf("root.unread.d");
    expect(await cluster.run("nodetool.sh", ["repair"])).toMatchObject({ code: 0 });
    expect(isRepaired()).toBe(true);
    const { out } = await cluster.run("nodetool.sh", ["--json", "repair", "--status"]);
    expect((JSON.parse(out) as { job: JobReport }).job).toMatchObject({
      state: "done",
      damages: [{ node: DAMAGED_NODE, text: name, isMended: true }],
    });
  });
}
