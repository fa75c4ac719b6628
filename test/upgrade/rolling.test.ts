import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import * as today from "@ringtide/client";
import { asRingtideError, VERSION } from "@ringtide/common";
import { eventually, isFull } from "@ringtide/testkit/testing";
import { afterEach, describe, expect, it } from "vitest";
import { connectPinned } from "../robustness/support/pinned-session.ts";
import { caughtUp, statusOf } from "../support/cluster.ts";
import { CountingQuery } from "../support/counting-query.ts";
import { IotdbClient } from "../support/iotdb-client.ts";
import { portsFor } from "../support/ports.ts";
import { runScript } from "../support/scripts.ts";
import { Exporter } from "./support/exporter.ts";
import { Load } from "./support/load.ts";
import { compareNodes } from "./support/mixed-state.ts";
import { ReleasedPrograms } from "./support/released-programs.ts";
import { SyncPartner } from "./support/sync-partner.ts";
import { tagsAreFound, tagsAreRefused, tagsWork } from "./support/tags.ts";
import { setTemplate, templatesAreRefused, templateWorks } from "./support/templates.ts";
import { SEEDS, UpgradableNode } from "./support/upgradable-node.ts";
import { becomesReadOnly, refusesNewUpkeep } from "./support/upkeep.ts";
import { VERSIONS } from "./support/versions.ts";

/** What nodes of a version answer while only some are replaced. */
interface Before {
  /** The version that they report of themselves, and that they show of others. */
  readonly reports: { readonly itself: string | null; readonly others: string | undefined };
  /** The status of a path with a wildcard at IoTDB's door. */
  readonly wildcard: number;
  /** The error that a new user gets, if any. */
  readonly user: string;
}
const BEFORE: Readonly<Record<string, Before>> = {
  "7a5a97a": { reports: { itself: null, others: undefined }, wildcard: 703, user: "UNSUPPORTED" },
  c8c11993: { reports: { itself: "0.2.0", others: "0.2.0" }, wildcard: 200, user: "" },
};

/** The last one joins when all others are updated. */
const NODES = [1, 2, 3, 4];
const RETRY_MS = 30_000;
/** Four nodes are replaced, split and filled, with other tests beside them. */
const TEST_MS = 600_000;

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const clean of cleanups.splice(0).reverse()) await clean();
});

/** Starts three nodes of the earlier version in a new directory. */
async function startCluster(programs: ReleasedPrograms): Promise<UpgradableNode[]> {
  const home = mkdtempSync(join(tmpdir(), "ringtide-test-"));
  cleanups.push(() => rmSync(home, { recursive: true, force: true }));
  const ports = await portsFor(NODES.length);
  const files = { released: programs.node, conf: programs.conf };
  const nodes = NODES.map((number) => new UpgradableNode(number, home, ports, files));
  cleanups.push(() => Promise.all(nodes.map((node) => node.stop("SIGKILL"))));
  await Promise.all(nodes.slice(0, SEEDS).map((node) => node.start("released")));
  return nodes;
}

/** The status of a path with a wildcard, which means one level here. Other statements must work in any case. */
async function askAsIotdb(node: UpgradableNode, device: string): Promise<number> {
  const client = await IotdbClient.connect(node.iotdb, "V_0_13");
  const statusOfStatement = async (sql: string) => (await client.execute(sql)).status;
  expect(await statusOfStatement(`INSERT INTO root.iotdb.${device}(time, s) VALUES (1, 2.5)`)).toMatchObject({
    code: 200,
  });
  const { rows } = await client.execute(`SELECT s FROM root.iotdb.${device}`);
  expect(rows?.times.length).toBe(8);
  const { code } = await statusOfStatement("SELECT s FROM root.iotdb.*");
  client.close();
  return code;
}

/** Creates a user who may read, and reads as him at another node. Returns the code of an error, or "". */
async function readAsUser(user: string, at: UpgradableNode, other: UpgradableNode): Promise<string> {
  const root = await today.connect({ addresses: [at.address] });
  try {
    await root.execute(`CREATE USER ${user} 'secret'`);
    await root.execute(`GRANT USER ${user} PRIVILEGES READ_TIMESERIES ON root.iotdb`);
    const reader = await today.connect({ addresses: [other.address], user, password: "secret" });
    await (await reader.execute("SELECT * FROM root.iotdb.**")).toArray();
    await reader.close();
    return "";
  } catch (error) {
    return asRingtideError(error).code;
  } finally {
    await root.close();
  }
}

/** The storage groups that a node shows to a user of `readAsUser`, or the code of an error. */
async function groupsFor(user: string, at: UpgradableNode): Promise<string> {
  const reader = await today.connect({ addresses: [at.address], user, password: "secret" });
  try {
    const rows = await (await reader.execute("SHOW DATABASES")).toArray();
    return rows.map(({ values }) => String(values[0])).join();
  } catch (error) {
    return asRingtideError(error).code;
  } finally {
    await reader.close();
  }
}

/** What becomes of each node's part when everything is verified on order. */
async function verifiedFrom({ address }: UpgradableNode): Promise<readonly string[]> {
  const at = today.parseAddress(address);
  await today.operate(at, { do: "beginJob", kind: "verify" });
  let report: today.JobReport | undefined;
  await eventually("the verification ends", async () => {
    report = await today.operate<today.JobReport>(at, { do: "job" });
    return report.state === "done";
  });
  expect(report?.damages).toEqual([]);
  return report?.nodes.map(({ state }) => state) ?? [];
}

/** Compares all that the replicas have, while the load goes on. Returns the results that there are. */
async function comparedFrom({ address }: UpgradableNode): Promise<string> {
  const order = { do: "verify", isAdvanced: true } as const;
  const { groups } = await today.operate<today.VerifyReport>(today.parseAddress(address), order);
  const results = groups.flatMap(({ comparedAt, replicas }) =>
    replicas.map(({ state }) => (comparedAt === undefined ? "not compared" : state)),
  );
  expect(results, JSON.stringify(groups)).not.toContain("differs");
  return Array.from(new Set(results)).join();
}

describe.each(readdirSync(VERSIONS))("a cluster of version %s", (version) => {
  it(
    "is replaced node by node under load: nothing is refused, lost, doubled or answered wrongly",
    async () => {
      const before = BEFORE[version] as Before;
      const programs = new ReleasedPrograms(version);
      cleanups.push(() => programs.remove());
      const all = await startCluster(programs);
      const nodes = all.slice(0, SEEDS);
      const addresses = nodes.map((node) => node.address);
      const loads = [
        await Load.start("old_client", await programs.client(), addresses),
        await Load.start("new_client", today, addresses.toReversed()),
      ];
      const begin = performance.now();
      const report: string[] = [];
      const say = (what: string) => {
        const rows = loads.reduce((sum, load) => sum + load.rows, 0);
        report.push(`${((performance.now() - begin) / 1000).toFixed(1).padStart(5)} s  ${what}; ${rows} rows so far`);
      };
      const replace = async (node: UpgradableNode, by: "released" | "today") => {
        await caughtUp(addresses);
        expect(await node.stop()).toBe(0);
        await node.start(by);
        await caughtUp(addresses);
        say(`node ${nodes.indexOf(node) + 1} runs again, with the program of ${by === "today" ? "today" : version}`);
      };
      const compare = async (step: string) => {
        const sessions = await Promise.all(addresses.map((address) => connectPinned(address, RETRY_MS)));
        const asked = nodes.map((node, i) => ({ node, session: sessions[i] as today.Session }));
        const { differences, answers } = await compareNodes(step, asked);
        await Promise.all(sessions.map((session) => session.close()));
        expect(differences.join("\n\n")).toBe("");
        say(`${answers} answers are the same at ${nodes.map((node) => node.version).join(", ")}`);
      };

      const [first, second, third] = nodes as [UpgradableNode, UpgradableNode, UpgradableNode];
      await replace(first, "today");
      // An operator can see the progress of the upgrade. A node that takes long to answer is shown without a version.
      const showsVersions = (asked: UpgradableNode, versions: readonly unknown[]) =>
        eventually(`node ${nodes.indexOf(asked) + 1} shows the versions ${versions.join()}`, async () =>
          isDeepStrictEqual(
            (await statusOf([asked.address])).nodes.map((node) => node.version),
            versions,
          ),
        );
      const { itself, others } = before.reports;
      await showsVersions(first, [VERSION, itself, itself]);
      await showsVersions(second, [others && VERSION, others, others]);
      await compare("one");
      expect(await verifiedFrom(first), "old nodes do not know what that is").toEqual(["done", "unknown", "unknown"]);
      expect(await comparedFrom(first)).toBe("not compared");
      expect(await askAsIotdb(first, "early")).toBe(before.wildcard);
      expect(await readAsUser("early", first, second)).toBe(before.user);
      // Old replicas do not know how to leave out what a user may not see.
      if (before.user === "") expect(await groupsFor("early", first)).toBe("NO_PERMISSION");
      await refusesNewUpkeep(first);
      await expect(CountingQuery.create([first.address])).rejects.toThrow(
        /^continuous queries can be created once .*node 2 (runs 0\.[12]\.0|does not answer)/,
      );
      const loss = { do: "acceptLoss", file: "16-1.tsfile", losesOthers: false } as const;
      const refused = today.operate(today.parseAddress(first.address), loss);
      await expect(refused, "old replicas cannot replace files").rejects.toMatchObject({ code: "UNSUPPORTED" });
      await tagsAreRefused(first.address);
      await templatesAreRefused(first.address);
      const partner = await SyncPartner.start(first, ["root.iotdb", "root.load"]);
      cleanups.push(() => partner.end());
      await partner.isRefused();
      const exporter = await Exporter.start(dirname(first.dataDirectory), nodes);
      cleanups.push(() => exporter.end());
      expect((await exporter.create()).err).toMatch(/^UNSUPPORTED: .*node 2 (runs 0\.[12]\.0|does not answer)/);
      const backUp = (at: UpgradableNode) =>
        runScript("backup.sh", ["--to", join(dirname(first.dataDirectory), "backups"), "-h", at.address]);
      for (const at of [first, second])
        expect((await backUp(at)).err).toBe("UNSUPPORTED: backups can be made once all nodes have this version\n");
      await replace(third, "released");
      await replace(second, "today");
      await compare("two");
      await replace(third, "today");
      await eventually("the cluster uses what is new", async () =>
        nodes.some((node) => node.log.includes("newer version of the cluster")),
      );
      await caughtUp(addresses);
      await tagsWork(addresses);
      await setTemplate(second.address);
      await templateWorks("upgraded", addresses);
      await compare("all");
      expect(await verifiedFrom(second)).toEqual(["done", "done", "done"]);
      const agree = async () => (await comparedFrom(second)) === "agrees";
      await eventually("all replicas agree, with what they had before the upgrade", agree);
      expect(await askAsIotdb(third, "late")).toBe(200);
      // Programs that name no user go on: the old client writes until the end.
      expect(await readAsUser("late", third, second)).toBe("");
      expect(await groupsFor("late", first)).toBe("root.iotdb");
      await partner.hasAll(["root.iotdb.late", ...loads.map(({ name }) => `root.load.${name}`)]);
      say("another cluster has all rows, and this one has those of the other");
      await partner.end();
      expect(await exporter.create()).toMatchObject({ code: 0 });
      await exporter.follows(1);
      // No earlier release has tasks. To the next one, a rolling upgrade is a restart of each node.
      if (isFull) for (const node of nodes) await replace(node, "today");
      await exporter.follows(2);
      await exporter.end();
      say("a table follows the cluster");
      const counting = await CountingQuery.create(addresses);
      const runner = nodes[(await counting.node()) - 1] as UpgradableNode;
      for (const node of isFull ? nodes : [runner]) await replace(node, "today");
      await counting.catchesUp();
      await counting.drop();
      say("a continuous query has gone on through restarts");
      expect(await backUp(second)).toMatchObject({ code: 0 });

      const joining = all[SEEDS] as UpgradableNode;
      await joining.start("today");
      await eventually("the groups have split, and replicas have moved to the node that joined", async () => {
        const { groups } = await statusOf([joining.address]);
        const [, ...own] = groups.filter(({ replicas }) => replicas.some(({ node, serves }) => node === 4 && serves));
        return own.length * SEEDS >= groups.length;
      });
      nodes.push(joining);
      addresses.push(joining.address);
      say("a node has joined");
      await compare("joined");
      await tagsAreFound(addresses);
      await templateWorks("joined", addresses);
      await eventually("all replicas agree after splits and moves", agree);
      for (const load of loads) await load.stop();
      await becomesReadOnly(first, joining);
      for (const node of nodes) expect(node.log).not.toContain("replicas differ");

      for (const { name, rows, rounds, reads, refused, wrong, longestPauseMs } of loads)
        report.push(
          `${name}: ${rows + 2 * rounds} rows, ${refused.length} refused; ${reads} reads, ${wrong.length} wrong answers; ` +
            `longest wait for a write ${Math.round(longestPauseMs)} ms`,
        );
      console.log(report.join("\n"));
      expect(loads.flatMap(({ refused, wrong }) => [...refused, ...wrong])).toEqual([]);
    },
    TEST_MS,
  );
});
