import { OwnNode } from "@ringtide/client/internal";
import { assert, PathPattern } from "@ringtide/common";
import { writeOwnerFiles } from "@ringtide/testkit";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { beforeAll, expect, it } from "vitest";
import { Site } from "./support/sites.ts";

let edge: Site;
let centre: Site;
let top: Site;

beforeAll(async () => {
  ({ edge, centre, top } = await Site.start("edge", "centre", "top"));
  for (const site of [edge, centre]) await site.run("SET STORAGE GROUP TO root.p");
});

const create = (series: string, rest = "") => `CREATE TIMESERIES root.p.${series} WITH DATATYPE=DOUBLE ${rest}`;
const alter = (series: string, change: string) => `ALTER TIMESERIES root.p.${series} ${change}`;

it("keeps what the target has set when the first row arrives, and when other series change", async () => {
  await centre.run(create("a.s(speed)", ", LOSS=SDT, COMPDEV=2 TAGS(hall=7) ATTRIBUTES(owner=ann)"));
  const set = await centre.properties("root.p.a.s");
  await edge.run("INSERT INTO root.p.a(time, s, t) VALUES (1, 1, 1)");
  await edge.send(centre);
  expect(await centre.properties("root.p.a.s")).toEqual(set);
  await edge.run(alter("a.t", "ADD TAGS unit=rpm"));
  expect((await edge.send(centre)).conflicts).toBeUndefined();
  expect(await centre.properties("root.p.a.s")).toEqual(set);
  const always = () => ({ from: MIN_TIME, to: MAX_TIME });
  await edge.withSender(centre, {}, (sender, signal) => sender.resend(new PathPattern("root.p.a"), always, signal));
  expect(await centre.properties("root.p.a.s")).toEqual(set);
});

it("sends what the source sets, changes, renames and removes, also through a relaying cluster", async () => {
  await edge.run(create("b.s(one)", "TAGS(a=1, b=1, c=1, mine=1) ATTRIBUTES(x=1, y=1)"));
  await edge.send(centre);
  await centre.run(alter("b.s", "UPSERT TAGS(hall=7, mine=2)"));
  await centre.send(top);
  await top.run(alter("b.s", "ADD ATTRIBUTES owner=ann"));
  const changes = ["SET a=2", "SET a=3", "DROP b, y", "RENAME c TO d", "UPSERT ALIAS=two ATTRIBUTES(x=2)"];
  await edge.run(...changes.map((change) => alter("b.s", change)), "FLUSH");
  // The changes have to survive in the store.
  edge.cluster.node(0).kill();
  await edge.cluster.form();
  const reports = [await edge.send(centre), await centre.send(top)];
  const tags = { a: "3", d: "1", hall: "7", mine: "2" };
  expect(await centre.properties("root.p.b.s")).toEqual({ alias: "two", tags, attributes: { x: "2" } });
  expect(await top.properties("root.p.b.s")).toEqual({ alias: "two", tags, attributes: { x: "2", owner: "ann" } });
  expect(reports.map(({ conflicts }) => conflicts)).toEqual([undefined, undefined]);
});

it("sends the tags that ALTER DEVICE changes and drops", async () => {
  await edge.run(create("m.s", "TAGS(line=a, old=1)"), create("m.t", "TAGS(line=a)"));
  await edge.send(centre);
  await edge.run("ALTER DEVICE root.p.m UPSERT TAGS(line=b)", "ALTER DEVICE root.p.m DROP TAGS(old)");
  expect((await edge.send(centre)).conflicts).toBeUndefined();
  for (const path of ["root.p.m.s", "root.p.m.t"]) expect((await centre.properties(path)).tags).toEqual({ line: "b" });
});

it("gives later series the tags that their device has in either cluster", async () => {
  await edge.run(create("n.s"), "ALTER DEVICE root.p.n UPSERT TAGS(line=a, old=1)");
  await edge.send(centre);
  await centre.run("ALTER DEVICE root.p.n UPSERT TAGS(hall=7)");
  await edge.run("ALTER DEVICE root.p.n UPSERT TAGS(line=b)", "ALTER DEVICE root.p.n DROP TAGS(old)", create("n.sent"));
  expect((await edge.send(centre)).conflicts).toBeUndefined();
  await centre.run(create("n.local"));
  for (const name of ["s", "sent", "local"])
    expect((await centre.properties(`root.p.n.${name}`)).tags).toEqual({ hall: "7", line: "b" });
});

it("reports the device tags of the target that do not fit a series", async () => {
  const text = "x".repeat(1000);
  await centre.run(create("full.local"), `ALTER DEVICE root.p.full UPSERT TAGS(hall='${text.repeat(65)}')`);
  await edge.run(create("full.sent", `TAGS(own='${text}')`));
  expect((await edge.send(centre)).conflicts).toBe(1);
  expect(edge.said.join()).toMatch(/root.p.full.sent.*does not get the tags/);
  expect((await centre.properties("root.p.full.sent")).tags).toEqual({ own: text });
});

it("keeps the changes that it refuses to a sync client from before 0.6.0", async () => {
  await edge.run(create("old.s"));
  await edge.send(centre);
  await edge.run("ALTER TIMESERIES root.p.old.s ADD TAGS line=current");
  const node = edge.cluster.node(0);
  const process = node.machine.startBeside();
  const calls = new OwnNode("/data", { ...process, netToNode: () => process.net });
  const link = async (): Promise<unknown> => {
    await writeOwnerFiles(process, node);
    const feed = (await calls.greet()).feeds[0]?.id;
    const group = node.node?.cluster.data.placeOf("root.p.old").group;
    assert(feed !== undefined && group !== undefined, "the device is synced");
    const { end } = await calls.next({ feed, group, everyMs: 1000 });
    assert(end !== undefined, "the group has changes");
    return calls.link({ feed, group, end, centre: "centre", supportsDeviceTags: false });
  };
  await expect(edge.cluster.runFor(link(), 60_000)).rejects.toMatchObject({ code: "UNSUPPORTED" });
  node.machine.killBeside();
  await edge.send(centre);
  expect((await centre.properties("root.p.old.s")).tags).toEqual({ line: "current" });
});

it("sends a deletion by tag for the series that have the tag at the source", async () => {
  const series = ["a", "b", "c"].map((host) => `root.p.fleet.host:${host}.s`);
  for (const path of series) await edge.write(path, [1, 2]);
  await edge.send(centre);
  await centre.run(alter("fleet.host:c.s", "ADD TAGS host=a"));
  await edge.run("DELETE FROM root.p.fleet WHERE TAGS(host) = 'a' AND time < 2");
  await edge.run("DELETE TIMESERIES root.p.fleet WHERE TAGS(host) = 'b'");
  await edge.send(centre);
  const left = [];
  for (const path of series) left.push(await centre.times(path));
  expect(left).toEqual([[2], undefined, [1, 2]]);
});

it("keeps the target's value where both have set one, and reports the conflict", async () => {
  await edge.run(create("c.s", "TAGS(a=1, b=1, c=1)"), create("c.t"));
  await edge.send(centre);
  await centre.run(alter("c.s", "UPSERT ALIAS=speed TAGS(a=centre, b=centre)"));
  await edge.run(alter("c.s", "UPSERT ALIAS=rate TAGS(a=edge, c=edge)"), alter("c.s", "DROP b"));
  await edge.run(alter("c.t", "UPSERT ALIAS=speed"));
  const report = await edge.send(centre);
  const tags = { a: "centre", b: "centre", c: "edge" };
  expect(await centre.properties("root.p.c.s")).toMatchObject({ alias: "speed", tags });
  expect(await centre.properties("root.p.c.t")).toMatchObject({ alias: null });
  expect(report).toMatchObject({ conflicts: 2, refused: 0 });
  const said = edge.said.join("\n");
  expect(said).toMatch(
    /root\.p\.c\.s: alias stays 'speed'.*'rate'.*tag a stays 'centre'.*'edge'.*tag b stays.*removed/,
  );
  expect(said).toMatch(/root\.p\.c\.t: alias 'speed' is not set.* s\b/);
});

it("moves aliases between series of the source, and reports an alias that a new series takes over", async () => {
  await edge.run(create("d.s(x)"), create("d.t(y)"));
  await edge.send(centre);
  await edge.run(alter("d.s", "UPSERT ALIAS=z"), alter("d.t", "UPSERT ALIAS=x"), alter("d.s", "UPSERT ALIAS=y"));
  const { conflicts } = await edge.send(centre);
  expect([(await centre.properties("root.p.d.s")).alias, (await centre.properties("root.p.d.t")).alias]).toEqual([
    "y",
    "x",
  ]);
  expect(conflicts).toBeUndefined();
  await centre.run(create("d.u(v)"));
  await edge.write("root.p.d.v", [1]);
  expect((await edge.send(centre)).conflicts).toBe(1);
  expect(await centre.times("root.p.d.v")).toEqual([1]);
});

it("keeps a device aligned that the target created as aligned", async () => {
  await centre.run("CREATE ALIGNED TIMESERIES root.p.e(s DOUBLE)");
  await edge.write("root.p.e.s", [1]);
  await edge.send(centre);
  expect((await centre.rows("SHOW DEVICES DETAILS root.p.e"))[0]?.values).toContain("true");
});
