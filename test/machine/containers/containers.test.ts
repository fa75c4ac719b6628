import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ContainerCluster } from "./cluster.ts";
import { hasEngine } from "./engine.ts";

/** The first run installs the project's tools in the image. */
const BUILD_MS = 900_000;
const MOST_MS = 300_000;
const PASSWORD = "the password of root";

/** Enough devices for every group to own some. */
const DEVICES = Array.from({ length: 12 }, (_, i) => `root.boxes.d${i}`);

describe.runIf(await hasEngine())("a cluster in containers", { timeout: MOST_MS }, () => {
  let cluster: ContainerCluster;
  let rounds = 0;
  beforeAll(async () => {
    cluster = await ContainerCluster.form();
  }, BUILD_MS);
  afterAll(() => cluster?.end());

  /** Writes a row to each device through one node. */
  async function write(node: number): Promise<void> {
    rounds++;
    const inserts = DEVICES.map((device) => `INSERT INTO ${device}(time, value) VALUES (${rounds}, ${rounds})`);
    await cluster.run(node, "sql", ...inserts.flatMap((insert) => ["-e", insert]));
  }

  /** Returns the row count of each device, read through one node. */
  async function read(node: number): Promise<unknown[]> {
    const counts = DEVICES.map((device) => `SELECT count(value) FROM ${device}`);
    const flags = ["--format", "csv"];
    const output = await cluster.run(node, "sql", ...flags, ...counts.flatMap((count) => ["-e", count]));
    return output.match(/^\d+$/gm)?.map(Number) ?? [];
  }

  it("three containers form a cluster, and each reads what one has written", async () => {
    await write(1);
    for (const node of [1, 2, 3]) expect(await read(node)).toEqual(DEVICES.map(() => rounds));
  });

  it("a fourth joins, gets replicas, and reads all rows", async () => {
    await cluster.add(4);
    await cluster.whole();
    expect(await read(4)).toEqual(DEVICES.map(() => rounds));
  });

  it("a disconnected container catches up after it reconnects", async () => {
    await cluster.unplug(2);
    await write(1);
    await cluster.plugIn(2);
    await cluster.whole();
    expect(await read(2)).toEqual(DEVICES.map(() => rounds));
  });

  it("a killed container restarts with its data and catches up", async () => {
    await cluster.kill(3);
    await write(1);
    await cluster.restart(3);
    await cluster.whole();
    expect(await read(3)).toEqual(DEVICES.map(() => rounds));
  });

  it("a container stops cleanly within Docker's stop timeout", async () => {
    expect(await cluster.stop(2)).toBe(0);
    await cluster.restart(2);
    await cluster.whole();
  });

  it("other containers are refused until root has a password, and then log in with it", async () => {
    const count = ["sql", "-h", "node2", "--format", "csv", "-e", `SELECT count(value) FROM ${DEVICES[0]}`];
    await expect(cluster.run(1, ...count)).rejects.toThrow("ringtide set-root-password");
    await cluster.setRootPassword(3, PASSWORD);
    expect(await cluster.run(1, ...count, "-u", "root", "-pw", PASSWORD)).toContain(`\n${rounds}`);
    await expect(cluster.run(1, ...count)).rejects.toThrow("requires a login");
  });
});
