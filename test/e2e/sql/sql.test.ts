import { killNode, type LocalClusterState, startCluster } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { writeFixed } from "@ringtide/testkit/sql-model/fixed-data";
import { type Answer, ask, Model, type Question } from "@ringtide/testkit/sql-model/model";
import { fixedQuestions } from "@ringtide/testkit/sql-model/questions/all";
import { berlinQuestions } from "@ringtide/testkit/sql-model/questions/functions";
import { isFull } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { caughtUp, endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";

/*
 * Runs every statement of docs/sql.md through the client on a real cluster of three nodes. The expected results are
 * calculated here from the written rows. The same queries run again after all nodes were killed, and after a flush.
 */

const CLOCK_TOLERANCE_MS = 60_000;

const model = new Model();
let state: LocalClusterState;
let sessions: [Session, Session, Session];
let berlin: Session;
let fixed: Question[] = [];
let inBerlin: Question[] = [];

async function open(): Promise<void> {
  const addresses = rpcAddresses(state);
  const [one, two, three] = await Promise.all(addresses.map((address) => connect({ addresses: [address] })));
  if (one === undefined || two === undefined || three === undefined) throw new Error("the cluster has three nodes");
  sessions = [one, two, three];
  berlin = await connect({ addresses, zone: "Europe/Berlin" });
}

async function close(): Promise<void> {
  await Promise.all([...sessions, berlin].map((session) => session.close()));
}

beforeAll(async () => {
  // The data includes the earliest and the latest possible times.
  state = await startTestCluster({ flags: { allow_times_after_9999: "true" } });
  await open();
  await writeFixed(sessions, model);
  fixed = fixedQuestions(model);
  inBerlin = berlinQuestions(model);
});

afterAll(async () => {
  await close();
  await endTestCluster(state);
});

async function check(
  session: Session,
  questions: readonly Question[],
  consistency: "strong" | "mid" | "weak",
): Promise<void> {
  for (const { sql, expected } of questions)
    expect(nearly(await ask(session, sql, consistency), expected), `${sql}\n(${consistency})`).toEqual(expected);
}

/** Makes nearly equal numbers equal. The last digits of a sum depend on the order in which points are added. */
function nearly({ names, rows }: Answer, expected: Answer): Answer {
  const settled = rows.map((row, r) =>
    row.map((cell, c) => {
      const wanted = expected.rows[r]?.[c];
      if (typeof cell !== "number" || typeof wanted !== "number") return cell;
      return Math.abs(cell - wanted) <= 1e-12 * Math.max(1, Math.abs(wanted)) ? wanted : cell;
    }),
  );
  // The model does not name computed columns.
  return { names: names.map((name, c) => (expected.names[c] === "" ? "" : name)), rows: settled };
}

/**
 * Runs each query on one node at `mid`, on the next at `weak`, and on the third at `strong`. Under `npm run test:full`,
 * all queries run on every node at `mid` and `weak`.
 */
async function checkEverywhere(): Promise<void> {
  const third = (questions: readonly Question[], node: number) => questions.filter((_, i) => i % 3 === node % 3);
  const fixedAt = (node: number) => (isFull ? fixed : third(fixed, node));
  const atEachNode = (ask: (session: Session, node: number) => Promise<void>) => Promise.all(sessions.map(ask));
  await atEachNode((session, node) => check(session, third(fixed, node + 2), "strong"));
  await caughtUp(rpcAddresses(state));
  await atEachNode((session, node) => check(session, fixedAt(node), "mid"));
  await check(berlin, inBerlin, "mid");
  await atEachNode((session, node) => check(session, fixedAt(node + 1), "weak"));
}

describe("every statement, at every node", () => {
  it("returns what was written", checkEverywhere);

  it("reports which replica served it", async () => {
    for (const session of sessions) {
      for (const [consistency, served] of [
        ["strong", "leader"],
        ["mid", "leader"],
        ["weak", "local"],
      ] as const) {
        const servedAt = async () => {
          const result = await session.execute("SELECT * FROM root.sg", { consistency });
          await result.toArray();
          return result.served;
        };
        // `mid` falls back to another replica when the leader is busy for 1 s.
        if (consistency === "mid") await expect.poll(servedAt).toBe(served);
        else expect(await servedAt()).toBe(served);
      }
    }
  });

  it("writes and deletes at now()", async () => {
    const [one, two, three] = sessions;
    const startedMs = Date.now();
    await one.execute("INSERT INTO root.present.d(s) VALUES (3)");
    await two.execute("INSERT INTO root.present.d(s, time) VALUES (4, now() - 40d), (5, now() + 1h)");
    const { rows } = await ask(three, "SELECT s FROM root.present.d");
    expect(rows.map((row) => row[1])).toEqual([4, 3, 5]);
    expect(Number(rows[1]?.[0])).toBeGreaterThan(startedMs - CLOCK_TOLERANCE_MS);
    expect(Number(rows[1]?.[0])).toBeLessThan(Date.now() + CLOCK_TOLERANCE_MS);
    expect((await ask(two, "SELECT LAST s FROM root.present.d WHERE time > now() - 1h")).rows[0]?.[2]).toBe("5.0");
    await three.execute("DELETE FROM root.present.d.s WHERE time <= now() - 30d");
    expect((await ask(one, "SELECT s FROM root.present.d WHERE time < now()")).rows.map((row) => row[1])).toEqual([3]);
    await one.execute("DELETE STORAGE GROUP root.present");
  });

  it("hides points that are older than the storage group's TTL, until the TTL is unset", async () => {
    const [one, two] = sessions;
    await one.execute("INSERT INTO root.short.d(time, s) VALUES (now() - 2h, 1), (now() - 30m, 2), (now(), 3)");
    await one.execute("SET TTL TO root.short 3600000");
    const values = async (sql: string) => (await ask(two, sql)).rows.map((row) => row.at(-1));
    expect((await ask(two, "SHOW TTL ON root.short")).rows).toEqual([["root.short", 3_600_000n]]);
    expect(await values("SELECT s FROM root.short.d")).toEqual([2, 3]);
    expect(await values("SELECT count(s) FROM root.short.d")).toEqual([2n]);
    await two.execute("SET TTL TO root.short 900000");
    expect(await values("SELECT sum(s) FROM root.short.d")).toEqual([3]);
    await one.execute("UNSET TTL TO root.short");
    // By now, node 2 knows of the change.
    expect((await ask(two, "SHOW ALL TTL")).rows.find(([name]) => name === "root.short")).toEqual(["root.short", null]);
    expect(await values("SELECT s FROM root.short.d")).toEqual([1, 2, 3]);
    await expect(one.execute("SET TTL TO root.none 1ms")).rejects.toMatchObject({ code: "STORAGE_GROUP_NOT_FOUND" });
    await one.execute("DELETE STORAGE GROUP root.short");
  });

  it("applies a TTL to all storage groups below its path", async () => {
    const [one, two] = sessions;
    for (const group of ["root.site.one", "root.site.two"]) {
      await one.execute(`CREATE DATABASE ${group}`);
      await one.execute(`INSERT INTO ${group}.d(time, s) VALUES (now() - 2h, 1), (now(), 2)`);
    }
    const counts = async () => (await ask(two, "SELECT count(s) FROM root.site.*.d")).rows;
    await one.execute("SET TTL TO root.site 3600000");
    expect((await ask(two, "SHOW TTL ON root.site")).rows).toEqual([
      ["root.site.one", 3_600_000n],
      ["root.site.two", 3_600_000n],
    ]);
    expect(await counts()).toEqual([[1n, 1n]]);
    await one.execute("UNSET TTL TO root.site");
    expect((await ask(two, "SHOW TTL ON root.site")).rows).toEqual([
      ["root.site.one", null],
      ["root.site.two", null],
    ]);
    expect(await counts()).toEqual([[2n, 2n]]);
    await one.execute("DELETE STORAGE GROUP root.site.one, root.site.two");
  });

  it("returns the same after kill -9 of all nodes", async () => {
    await close();
    await Promise.all(state.nodes.map(({ number }) => killNode(state.directory, number)));
    state = await startCluster({
      directory: state.directory,
      nodes: 3,
      replicas: 3,
      basePort: undefined,
      flags: {},
    });
    await open();
    await checkEverywhere();
  });

  it("returns the same after a flush", async () => {
    await sessions[2].execute("FLUSH");
    await checkEverywhere();
  });

  it("returns the same while the files are compacted into one", async () => {
    await sessions[1].execute("FULL MERGE");
    await sessions[1].execute("CLEAR CACHE");
    await checkEverywhere();
  });

  it("lists running queries, and kills them", async () => {
    const [one] = sessions;
    expect((await ask(one, "SHOW QUERY PROCESSLIST")).rows).toEqual([]);
    await expect(one.execute("KILL QUERY 1000000000")).rejects.toMatchObject({ code: "STATEMENT_UNKNOWN" });
    expect((await one.execute("KILL QUERY")).affected).toBe(0);
  });
});
