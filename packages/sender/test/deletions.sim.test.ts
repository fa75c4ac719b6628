import { EPOCH_MS } from "@ringtide/testkit";
import { beforeAll, expect, it } from "vitest";
import { Site } from "./support/sites.ts";

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const YEARS = [EPOCH_MS - 800 * DAY, EPOCH_MS - 400 * DAY, EPOCH_MS - DAY - HOUR];
const TODAY = [EPOCH_MS - 2000, EPOCH_MS - 1000];

/** Each way to delete all rows of GROUP.d.s. */
const DELETIONS = [
  "DELETE FROM GROUP.d.s",
  `DELETE FROM GROUP.** WHERE time <= ${EPOCH_MS}`,
  "DELETE FROM GROUP.d.* WHERE time >= 0",
  "DELETE TIMESERIES GROUP.d.s",
  "DELETE STORAGE GROUP GROUP",
];

let edge: Site;
let centre: Site;
let top: Site;

beforeAll(async () => {
  ({ edge, centre, top } = await Site.start("edge", "centre", "top"));
});

/** Runs each deletion in a storage group of its own. Returns the round's report, and the times that the centre keeps. */
async function deleteAfter(
  name: string,
  prepare: (group: string) => Promise<unknown>,
  sendsDeletions: true | "all" = true,
) {
  const groups = DELETIONS.map((_, i) => `root.${name}${i}`);
  for (const group of groups) await prepare(group);
  await edge.send(centre);
  for (const [i, group] of groups.entries()) await edge.run(DELETIONS[i]?.replace(/GROUP(?! GROUP)/, group) ?? "");
  const report = await edge.send(centre, { sendsDeletions });
  const left = [];
  for (const group of groups) left.push(await centre.times(`${group}.d.s`));
  return { report, left };
}

async function keepADay(group: string): Promise<void> {
  await edge.write(`${group}.d.s`, [...YEARS, ...TODAY]);
  await edge.send(centre);
  await edge.run(`SET TTL TO ${group} ${DAY}`);
}

const each = <T>(value: T): T[] => DELETIONS.map(() => value);

it("keeps the rows that a TTL hides at the edge, and says so", async () => {
  const { left, report } = await deleteAfter("ttl", keepADay);
  expect(left).toEqual(each(YEARS));
  expect(report.heldBack).toBe(DELETIONS.length);
  expect(edge.said).toContainEqual(expect.stringMatching(/root\.ttl3\.d\.s: the series stays with 3 rows/));
});

it("keeps the rows that expired at the edge, also after its TTL was removed", async () => {
  await edge.write("root.gone.d.s", YEARS);
  await edge.send(centre);
  await edge.run(`SET TTL TO root.gone ${DAY}`, "FLUSH");
  await edge.cluster.run(3000);
  await edge.run("UNSET TTL TO root.gone");
  await edge.write("root.gone.d.s", TODAY);
  expect(await edge.times("root.gone.d.s")).toEqual(TODAY);
  await edge.send(centre);
  await edge.run("DELETE FROM root.gone.d.s");
  await edge.send(centre);
  expect(await centre.times("root.gone.d.s")).toEqual(YEARS);
});

it.each([
  ["only new rows", "new", TODAY],
  ["a row of 1970 from an unset clock", "clock", [5000, ...TODAY]],
  ["old rows from a backup", "backup", [EPOCH_MS - 900 * DAY, EPOCH_MS - 500 * DAY, ...TODAY]],
])("keeps the rows from before a reinstallation of an edge with %s", async (_, name, own) => {
  const { left } = await deleteAfter(name, async (group) => {
    await centre.write(`${group}.d.s`, YEARS);
    await edge.write(`${group}.d.s`, own);
  });
  expect(left).toEqual(each(YEARS));
});

it("limits each series of a device to its own rows", async () => {
  await centre.write("root.own.d.s", YEARS);
  await edge.write("root.own.d.s", TODAY);
  await edge.write("root.own.d.t", [...YEARS, ...TODAY]);
  await edge.send(centre);
  await edge.run("DELETE TIMESERIES root.own.d.*");
  await edge.send(centre);
  expect([await centre.times("root.own.d.s"), await centre.times("root.own.d.t")]).toEqual([YEARS, undefined]);
});

it("deletes rows and series where the centre has nothing else", async () => {
  const { left, report } = await deleteAfter("same", (group) => edge.write(`${group}.d.s`, [...YEARS, ...TODAY]));
  expect(left).toEqual([[], [], [], undefined, undefined]);
  expect(report.heldBack).toBeUndefined();
});

it("deletes the whole time range with sync_deletes=all", async () => {
  const { left } = await deleteAfter("all", keepADay, "all");
  expect(left).toEqual([[], [], [], undefined, undefined]);
});

it("limits a deletion again at each cluster that passes it on", async () => {
  const chain = { storageGroups: ["root.chain"] };
  await edge.write("root.chain.d.s", [...YEARS, ...TODAY]);
  await edge.send(centre);
  await centre.send(top, chain);
  await centre.run(`SET TTL TO root.chain ${DAY}`);
  await edge.run("DELETE TIMESERIES root.chain.d.s");
  await edge.send(centre);
  await centre.send(top, chain);
  expect(await top.times("root.chain.d.s")).toEqual(YEARS);
});

it("verifies as equal what the rules keep, and finds other surplus rows", async () => {
  const verify = (sendsDeletions: true | "all") =>
    edge.withSender(centre, { sendsDeletions }, (sender, signal) =>
      sender.verify("root.check", { sends: true, expires: () => false, signal }),
    );
  await centre.write("root.check.d.s", [...YEARS, EPOCH_MS - 5000]);
  await edge.write("root.check.d.s", TODAY);
  await edge.send(centre);
  expect(await verify(true)).toMatchObject({ differences: [], olderRows: 4 });
  expect((await verify("all")).differences).toHaveLength(4);
  await centre.run(`DELETE FROM root.check.d.s WHERE time = ${EPOCH_MS - 5000}`);
  await centre.write("root.check.d.s", [EPOCH_MS - 1500]);
  expect((await verify(true)).differences).toHaveLength(1);
});
