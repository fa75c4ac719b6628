/* Statements that a release has stored or logged keep their meaning, although the same text may now mean something else. */

import type { Session } from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import { InfluxClient } from "../e2e/influxql/support.ts";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { NO_TIMEOUTS } from "../support/cluster.ts";
import { filesWith } from "../support/files-with.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import { SINGLE_NODE } from "./support/row-sender.ts";
import { at } from "./support/tags.ts";

type Phase = (session: Session, node: NodeProcess) => Promise<void>;

const POLL = { interval: 500 };

/** Runs `before` on a node of the release, kills it, and runs `after` on a current node in its directory. */
async function acrossUpgrade(commit: string, before: Phase, after: Phase): Promise<void> {
  const { programs, nodes } = await releasedNodes(commit, 1);
  const [node] = nodes as [NodeProcess];
  await node.startAs("released", SINGLE_NODE);
  const session = await (await programs.client()).connect({ addresses: [node.rpc], ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  await before(session, node);
  await session.close();
  await node.kill();
  await node.startAs("today", SINGLE_NODE);
  await at(node.rpc, (current) => after(current, node));
}

/** Returns the rows of the last statement, as text. */
async function run(session: Session, ...statements: readonly string[]): Promise<string[]> {
  for (const sql of statements.slice(0, -1)) await session.execute(sql);
  const rows = await (await session.execute(statements.at(-1) ?? "")).toArray();
  return rows.map(({ values }) => values.join(" "));
}

it("the inexact continuous queries of 0.3.0 stay active", () => {
  const inexact = [
    "EVERY 1h BEGIN SELECT avg(s) INTO root.t.a(s) FROM root.a.d END",
    "EVERY 1h FOR 10m BEGIN SELECT s INTO root.t.b(s) FROM root.a.d END",
    "EVERY 1h BEGIN SELECT s INTO root.t.c(s) FROM root.a.d LIMIT 1 END",
    "EVERY 1h BEGIN SELECT avg(s) INTO root.t.d(s) FROM root.a.d GROUP BY (1m) FILL(linear) END",
    "EVERY 1h BEGIN SELECT s + 1 INTO root.a.e(s) FROM root.a.e END",
  ];
  return acrossUpgrade(
    "7e4ced9c",
    async (session) => {
      await run(session, ...inexact.map((rest, n) => `CREATE CQ q${n} RESAMPLE ${rest}`));
    },
    (session) =>
      expect.poll(() => run(session, "SHOW CQS")).toEqual(inexact.map(() => expect.stringContaining(" active "))),
  );
});

it("dashes in a continuous query of 0.4.0 still start a comment", () =>
  acrossUpgrade(
    "24583581",
    async (session) => {
      const select = "SELECT count(v) INTO root.counts.d(n--comment\n) FROM root.db.d:a GROUP BY time(1h)";
      await run(session, `CREATE CQ released BEGIN ${select} END`);
    },
    async (session) => {
      expect(await run(session, "SHOW CQS")).toEqual([expect.stringContaining("END root.counts.d(n)")]);
    },
  ));

it("PURGE DELETIONS erases a value that 0.4.0 has written and deleted", () => {
  const marker = "secret-7f3a91";
  return acrossUpgrade(
    "24583581",
    async (session) => {
      const insert = `INSERT INTO root.erased.d(time, t) VALUES (1, '${marker}'), (2, 'kept')`;
      await run(session, insert, "FLUSH", "DELETE FROM root.erased.d WHERE time = 1");
    },
    async (session, { dataDirectory }) => {
      expect(filesWith(marker, dataDirectory)).not.toEqual([]);
      expect(await run(session, "PURGE DELETIONS", "SELECT t FROM root.erased.d")).toEqual(["kept"]);
      expect(filesWith(marker, dataDirectory)).toEqual([]);
    },
  );
});

it("a pattern that 0.5.0 has logged replays without the names in quotes, which it matches now", () => {
  const counts = "SELECT count(a), count(b) FROM root.quoted.* ALIGN BY TAGS()";
  return acrossUpgrade(
    "f7d665ff",
    async (session) => {
      const inserts = ["Fan1", '"Fan 2"'].map((fan) => `INSERT INTO root.quoted.${fan}(time, a, b) VALUES (1, 1, 1)`);
      expect(await run(session, ...inserts, "DELETE FROM root.quoted.Fan*.a", counts)).toEqual(["1 2"]);
    },
    async (session) => {
      expect(await run(session, "DELETE FROM root.quoted.Fan*.b", counts)).toEqual(["1 0"]);
    },
  );
});

it("an alert of 0.5.0 keeps its backquoted text and its episode, and a continuous query its positions", () => {
  /** On a slow machine, the query must neither fall behind nor miss a late point. */
  const schedule = "RESAMPLE EVERY 2s RANGE 10m TIMEOUT POLICY DISCARD";
  const firing = (session: Session): Promise<string[]> => run(session, "SHOW FIRING ALERTS");
  // Each phase has its own devices and values, so that the results of the earlier one cannot pass.
  const expectReleasedMeaning = async (session: Session, phase: number): Promise<void> => {
    await session.execute(`INSERT INTO root.mills.series${phase}(state, "tool change") VALUES ('on', 'on')`);
    await session.execute(`INSERT INTO root.mills.text${phase}(state, "tool change") VALUES ('tool change', 'no')`);
    await expect.poll(async () => (await firing(session)).join(), POLL).toContain(`root.mills.text${phase}`);
    expect((await firing(session)).join()).not.toContain("root.mills.series");
    for (const [position, fan] of ["Fan1", '"Fan 2"', "Fan3"].entries())
      await session.execute(`INSERT INTO root.fans.${fan}(rpm) VALUES (${phase}${position + 1})`);
    await expect.poll(() => run(session, "SELECT max(*) FROM root.results.d"), POLL).toEqual([`${phase}1 ${phase}3`]);
  };
  let episode = "";
  return acrossUpgrade(
    "f7d665ff",
    async (session) => {
      await run(
        session,
        "CREATE ALERT text ON root.mills.* WHEN duration_if(state = `tool change`) > 0 OVER 1h EVERY 2s NOTIFY nobody",
        `CREATE CQ positions ${schedule} BEGIN SELECT max(rpm) INTO root.results.d(one, three) FROM root.fans.Fan* GROUP BY time(2s) END`,
      );
      await expectReleasedMeaning(session, 1);
      [episode = ""] = await firing(session);
    },
    async (session) => {
      await expectReleasedMeaning(session, 2);
      expect(await firing(session)).toContainEqual(expect.stringContaining(episode));
    },
  );
});

it("tags that 0.5.0 has set are not inherited, and UNDO finds the series that a later deletion has matched in its trash", () => {
  let undo = "";
  return acrossUpgrade(
    "f7d665ff",
    async (session) => {
      await run(
        session,
        "INSERT INTO root.heirs.d(time, a) VALUES (1, 1)",
        "ALTER DEVICE root.heirs UPSERT TAGS(line=keep)",
      );
      undo = String(/UNDO DELETION \d+/.exec((await session.execute("DELETE FROM root.heirs")).notes.join()));
      await run(session, "DELETE FROM root.heirs WHERE TAGS(line) = 'keep'", "FLUSH");
    },
    async (session) => {
      await session.execute("INSERT INTO root.heirs.d(time, b) VALUES (1, 1)");
      expect(await run(session, "COUNT TIMESERIES root.heirs WHERE line = keep")).toEqual(["1"]);
      expect(await run(session, "ALTER DEVICE root.heirs DROP TAGS(line)", undo)).toEqual(["0 0 1 0 0 0"]);
    },
  );
});

it("a deletion reaches no further than before in a database whose default policy 0.5.0 has named", () => {
  const create = async ({ http }: NodeProcess, database: string): Promise<void> => {
    const client = new InfluxClient(`http://${http}`, database);
    await expect.poll(() => client.series(`CREATE DATABASE ${database} WITH NAME raw`)).toEqual([]);
    await client.write("m v=1 1");
  };
  return acrossUpgrade(
    "f7d665ff",
    (_, node) => create(node, "before"),
    async (session, node) => {
      await create(node, "after");
      for (const [database, rows] of Object.entries({ before: [[1, 1]], after: [] })) {
        expect((await session.execute(`DELETE FROM root.${database}.**`)).notes.join()).toContain(
          `root.${database}/raw`,
        );
        expect(await new InfluxClient(`http://${node.http}`, database).rows("SELECT v FROM m")).toEqual(rows);
      }
    },
  );
});
