import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { connectPinned } from "../robustness/support/pinned-session.ts";
import { refusal } from "../support/backing-up.ts";
import { caughtUp } from "../support/cluster.ts";
import { expectDeviceTagsWork, expectNewerSqlRefused, expectNewerSqlWorks } from "./support/newer-sql.ts";
import { releasedNodes } from "./support/released-nodes.ts";

/** Enough devices that every group has some. */
const DEVICES = 12;
const FILTERED = "SELECT v FROM root.raw.* WHERE v > 0 ALIGN BY DEVICE";
const LITTLE_MEMORY = ["--query_memory_bytes", String(1 << 20)];
/** A column for each field of these hosts does not fit in that memory. */
const HOSTS = 60;
const FIELDS = Array.from({ length: 12 }, (_, at) => `f${at}`);
const BY_HOST = "SELECT sum(*) FROM root.fleet.** GROUP BY TAGS(host)";
const BY_LEVEL = "SELECT sum(abs(*)) FROM root.fleet.** GROUP BY LEVEL = 1";

it("a text among numbers is skipped, and newer SQL is accepted, only after the last upgrade", async () => {
  const { nodes } = await releasedNodes("24583581");
  const [first, ...others] = nodes as [NodeProcess, ...NodeProcess[]];
  await Promise.all(
    nodes.map((node) => (node === first ? node.startAs("today", LITTLE_MEMORY) : node.startAs("released"))),
  );
  const session = await connectPinned(first.rpc, HANG_LIMIT_MS);
  const rows = async (sql = FILTERED) => (await session.execute(sql)).toArray();
  for (let i = 0; i < DEVICES; i++) await session.execute(`INSERT INTO root.raw.d${i}(time, v) VALUES (1, 1.5)`);
  expect(await rows()).toHaveLength(DEVICES);
  await session.execute("INSERT INTO root.raw.odd(time, v) VALUES (1, 'n/a')");
  expect(await refusal(rows())).toMatch(/^SQL_SEMANTIC: .*root.raw.odd.v is TEXT/);

  // The target of the long tag is too long for the released nodes, and the other set is written all the same.
  for (const host of ["a".repeat(1000), "b"])
    await session.execute(`INSERT INTO root.tags.m.host:${host}(time, v) VALUES (1, 1)`);
  const into = "SELECT v INTO root.a_longer_name.m(v) FROM root.tags.m.** ALIGN BY TAGS(host)";
  expect(await refusal(session.execute(into))).toMatch(/^PATH_INVALID: .*INTO has written 1 points/);

  // Released nodes can stream the devices of a level, but GROUP BY TAGS needs newer ones to read tag sets.
  const ones = FIELDS.map(() => 1);
  await Promise.all(
    Array.from({ length: HOSTS }, (_, host) =>
      session.execute(`INSERT INTO root.fleet.host:h${host}(time, ${FIELDS.join()}) VALUES (1, ${ones.join()})`),
    ),
  );
  expect((await rows(BY_LEVEL)).map(({ values }) => values)).toEqual([FIELDS.map(() => HOSTS)]);
  expect(await refusal(rows(BY_HOST))).toMatch(/^QUERY_TOO_LARGE/);
  await expectNewerSqlRefused(session);
  await expectDeviceTagsWork(session);

  for (const node of others) {
    await node.stop();
    await node.startAs("today");
    await caughtUp(nodes.map(({ rpc }) => rpc));
  }
  await expect.poll(() => rows()).toHaveLength(DEVICES);
  expect(await rows(BY_HOST)).toHaveLength(HOSTS);
  await expectNewerSqlWorks(session);
  await session.close();
});
