import { tabletFromArrays } from "@ringtide/client";
import { describe, expect, it } from "vitest";
import { backingUp, DEVICES, refusal } from "../../../test/support/backing-up.ts";
import { SeededRandom } from "../src/index.ts";
import { splitGroups, untilNewestVersion, watchLogs } from "../src/sim/plain-cluster.ts";
import { checkTenantCounts } from "../src/sim/quiet-point.ts";

const KIB = 1024;
const MAX_SERIES = 220;
const LOW_WATER_BYTES = 4096 * KIB;
const CREATE_TEMPLATE = "CREATE TEMPLATE t (x FLOAT, y FLOAT)";

const insert = (device: string, name = "s") => `INSERT INTO ${device}(time, ${name}) VALUES (2, 2)`;
const wide = (device: string, count: number) => {
  const numbers = Array.from({ length: count }, (_, i) => i);
  return `INSERT INTO ${device}(time, ${numbers.map((i) => `s${i}`)}) VALUES (1, ${numbers})`;
};

async function started(options: Parameters<typeof backingUp>[0]) {
  const at = await backingUp(options);
  const { session } = await at.during(at.cluster.connect());
  /** One row travels in a shared entry, and many as a block. */
  const tablet = (device: string, rows: number, from = 10) => {
    const times = Float64Array.from({ length: rows }, (_, i) => from + i);
    return session.insert(tabletFromArrays({ device, times, columns: [{ name: "v", type: "DOUBLE", values: times }] }));
  };
  /** Every way in which a client writes to a new device of a tenant. All start together, so they share entries. */
  const writeEach = (tenant: string, round = 0) =>
    [
      tablet(`${tenant}.row${round}`, 1),
      tablet(`${tenant}.block${round}`, 500),
      session.execute(insert(`${tenant}.sql${round}`)),
      session.execute(insert(`${tenant}/rp.policy${round}`)),
      session.execute(insert(`${tenant}.cars.c${round}`, "x")),
      session.execute(`SELECT s INTO ${tenant}.into${round}(s) FROM ${DEVICES[0]}`),
    ].map(refusal);
  return { ...at, tablet, writeEach, all: (writes: Promise<string>[]) => at.during(Promise.all(writes)) };
}

describe("series", () => {
  async function withFullTenant(flags: Record<string, string> = {}) {
    const at = await started({ flags: { max_series: String(MAX_SERIES), ...flags } });
    await at.sql(wide("root.a.wide", MAX_SERIES - DEVICES.length), "CREATE DATABASE root.b");
    await at.cluster.run(2000);
    return at;
  }

  it("a tenant at max_series creates none in any way, while another one does in all", async () => {
    const { cluster, sql, rows, writeEach, tablet, all, problems } = await withFullTenant();
    const rejected = expect.stringContaining("has reached max_series (220), and root.a holds 220 series there");
    // Only without templates do new series travel in shared entries.
    const rowsOf = (tenant: string) => Array.from({ length: 4 }, (_, i) => refusal(tablet(`${tenant}.r${i}`, 1)));
    expect(await all([...rowsOf("root.a"), ...rowsOf("root.b")])).toEqual([
      ...Array(4).fill(rejected),
      ...Array(4).fill("no error"),
    ]);
    await sql(CREATE_TEMPLATE, "SET TEMPLATE t TO root.a.cars", "SET TEMPLATE t TO root.b.cars");
    expect(await all([...writeEach("root.a"), ...writeEach("root.b")])).toEqual([
      ...Array(6).fill(rejected),
      ...Array(6).fill("no error"),
    ]);
    expect(await refusal(sql("CREATE TIMESERIES root.a.d.s INT32"))).toEqual(rejected);
    expect(await rows("COUNT TIMESERIES root.a")).toEqual([String(MAX_SERIES)]);
    expect(await rows("COUNT TIMESERIES root.b.cars")).toEqual(["2"]);
    expect((await problems()).map(({ text }) => text)).toContainEqual(
      expect.stringContaining("its groups reject new series of root.a (220 series)"),
    );

    await sql(wide("root.b.wide", 11));
    await cluster.run(2000);
    const last = await refusal(sql(insert("root.c.d")));
    expect(last).toContain("the further 10% for smaller tenants are used up");
    expect(last).not.toContain("root.a");
    await sql("DELETE TIMESERIES root.a.wide.*");
    await cluster.run(2000);
    expect(await all(writeEach("root.a"))).toEqual(Array(6).fill("no error"));
  });

  it("a held cluster rejects all tenants, as release 0.6.0 does", async () => {
    const { sql } = await withFullTenant({ hold_upgrade_at: "0.6.0" });
    expect(await refusal(sql(insert("root.b.d")))).toMatch(/^SERIES_LIMIT.* max_series \(220\); /);
  });

  it("a full tenant does not end the UNDO of another one's TTL", async () => {
    const { cluster, sql, rows } = await withFullTenant({ expiry_interval_ms: "1000" });
    await sql(insert("root.b.d"), "ALTER DATABASE root.b WITH TTL=1d, EXPIRE_SERIES=true");
    await cluster.run(10_000);
    expect(await rows("COUNT TIMESERIES root.b")).toEqual(["1"]);
  });

  it("UNDO creates no series for a full tenant", async () => {
    const { cluster, sql, rows } = await withFullTenant();
    await sql(insert("root.b.d"), "DELETE TIMESERIES root.a.d1.s", "DELETE TIMESERIES root.b.d.s");
    await cluster.run(2000);
    await sql(insert("root.a.new"));
    await cluster.run(2000);
    expect(await refusal(sql("UNDO DELETION 1"))).toContain("root.a holds 220 series");
    await sql("UNDO DELETION 2");
    expect([await rows("COUNT TIMESERIES root.a"), await rows("COUNT TIMESERIES root.b")]).toEqual([["220"], ["1"]]);
  });

  it("counts stay exact through a split, a snapshot, a restart, a drop and UNDO", async () => {
    const { cluster, sql, during, write } = await withFullTenant({ max_persist_raft_log_number_on_disk: "1" });
    const expectRejected = async (tenants: readonly string[]) => {
      await cluster.run(15_000);
      checkTenantCounts(cluster);
      for (const { node } of cluster.nodes)
        expect(node?.cluster.localStatus().series?.rejected?.tenants ?? []).toEqual(
          tenants.map((tenant) => ({ tenant, series: MAX_SERIES })),
        );
    };
    await untilNewestVersion(cluster, 60_000);
    let snapshots = 0;
    watchLogs(cluster, ({ message }) => {
      if (message === "snapshot installed") snapshots++;
    });
    cluster.node(2).kill();
    await sql(wide("root.b.wide", 5));
    const first = cluster.node(0).node?.cluster;
    await write(2);
    await sql("FLUSH");
    await cluster.run(5000);
    cluster.node(2).start();
    await expectRejected(["root.a"]);
    expect(snapshots).toBeGreaterThan(0);
    await during(first?.coordinator.writeMeta(undefined, { kind: "splitGroups", parts: 2 }) ?? Promise.reject());
    await cluster.runUntil(() => splitGroups(cluster) > 0 && first?.metaState.isSplitting === false, 120_000, "split");
    await expectRejected(["root.a"]);
    cluster.node(1).kill();
    cluster.node(1).start();
    await expectRejected(["root.a"]);
    await sql("DROP DATABASE root.b", "DROP DATABASE root.a");
    await expectRejected([]);
    await sql("UNDO DELETION 2");
    await expectRejected(["root.a"]);
  });
});

describe("disk", () => {
  /** root.big holds about 800 KiB on each node, and root.a almost nothing. */
  async function withBigTenant(nodes: number) {
    const at = await started({ nodes });
    const random = new SeededRandom(1);
    for (let time = 0; time < 40; time++) {
      const text = Buffer.from(Array.from({ length: 15 * KIB }, () => 256 * random.unit())).toString("base64");
      await at.sql(`INSERT INTO root.big.d(time, text) VALUES (${time}, '${text}')`);
    }
    await at.sql("FLUSH");
    await at.cluster.run(5000);
    const leaveFree = (bytes: number, ...positions: number[]) => {
      for (const position of positions) {
        const { disk } = at.cluster.node(position).machine;
        disk.totalBytes = disk.usedBytes + bytes;
      }
      return at.cluster.run(4000);
    };
    return { ...at, leaveFree };
  }
  const SHORT_BYTES = LOW_WATER_BYTES + 400 * KIB;

  it("the tenant with most of the data is rejected once a majority is short of space, and resumes", async () => {
    const { sql, rows, writeEach, tablet, all, leaveFree, problems } = await withBigTenant(3);
    await leaveFree(SHORT_BYTES, 0);
    await sql(CREATE_TEMPLATE, "SET TEMPLATE t TO root.big.cars");
    expect(await all(writeEach("root.big"))).toEqual(Array(6).fill("no error"));
    await leaveFree(SHORT_BYTES, 0, 1);
    const rejected = expect.stringMatching(/root\.big holds \d+.* KiB, over half of the data on node [12]/);
    const existing = refusal(tablet("root.big.row0", 1, 20));
    expect(await all([existing, ...writeEach("root.big", 1), ...writeEach("root.a")])).toEqual([
      ...Array(7).fill(rejected),
      ...Array(6).fill("no error"),
    ]);
    expect(await rows("SELECT v FROM root.big.row0")).toEqual(["10 10"]);
    expect((await problems()).filter(({ problem }) => problem === "disk-share").map(({ text }) => text)).toEqual([
      expect.stringContaining("node 1 rejects inserts of root.big"),
      expect.stringContaining("node 2 rejects inserts of root.big"),
    ]);
    await leaveFree(3 * LOW_WATER_BYTES, 1);
    expect(await all(writeEach("root.big", 1))).toEqual(Array(6).fill("no error"));
  });

  it("a rejected tenant can delete its data, and then writes again", async () => {
    const { cluster, sql, leaveFree } = await withBigTenant(1);
    await leaveFree(SHORT_BYTES, 0);
    expect(await refusal(sql(insert("root.big.d")))).toMatch(/^DISK_FULL: root\.big holds/);
    await sql("DELETE FROM root.big.d.text");
    await cluster.run(150_000);
    await sql(insert("root.big.d"));
  });

  it("UNDO restores no rows of a rejected tenant, but those of another", async () => {
    const { sql, rows, leaveFree } = await withBigTenant(1);
    await sql(insert("root.big.d"), "DELETE FROM root.big.d.s", insert("root.b.d"), "DELETE FROM root.b.d.s");
    await leaveFree(LOW_WATER_BYTES + 600 * KIB, 0);
    expect(await refusal(sql("UNDO DELETION 1"))).toContain("root.big holds");
    await sql("UNDO DELETION 2");
    expect([await rows("SELECT s FROM root.big.d"), await rows("SELECT s FROM root.b.d")]).toEqual([[], ["2 2"]]);
    await leaveFree(3 * LOW_WATER_BYTES, 0);
    await sql("UNDO DELETION 1");
    expect(await rows("SELECT s FROM root.big.d")).toEqual(["2 2"]);
  });

  it("rejects neither a tenant that is smaller than the space left, nor a lone one", async () => {
    const { sql, leaveFree } = await withBigTenant(1);
    await leaveFree(1.8 * LOW_WATER_BYTES, 0);
    await sql(insert("root.big.d"), "DROP DATABASE root.a");
    await leaveFree(SHORT_BYTES, 0);
    await sql(insert("root.big.d"));
  });
});
