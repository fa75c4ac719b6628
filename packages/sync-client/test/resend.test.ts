import { nullLogger, PathPattern } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import type { CopyNote } from "@ringtide/proto";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { expect, it, onTestFinished } from "vitest";
import { Sender, type SenderSettings } from "../src/index.ts";
import { portsOf, useClusters } from "./support/clusters.ts";
import { GROUP } from "./support/group.ts";

const start = useClusters();
const { signal } = new AbortController();
const DEVICE = "root.sg.d";
const ALWAYS: TimeRange = { from: MIN_TIME, to: MAX_TIME };

async function open(settings: SenderSettings): Promise<Sender> {
  const sender = await Sender.open(portsOf(), settings);
  onTestFinished(() => sender.close());
  return sender;
}

/** Sends ten rows of `s` and `t`, then resends `s`. `meanwhile` is called once those rows are linked. */
async function resendWhile(
  { source, settings }: Awaited<ReturnType<typeof start>>,
  range: TimeRange,
  meanwhile: () => void,
): Promise<void> {
  source.group.write(DEVICE, 0, 10, undefined, ["s", "t"]);
  const sender = await open(settings);
  await sender.round(signal);
  source.onLink = () => {
    source.onLink = () => undefined;
    meanwhile();
  };
  await sender.resend(new PathPattern(`${DEVICE}.s`), () => range, signal);
}

const timesOf = (rows: readonly (readonly [bigint, unknown])[]) => rows.map(([time]) => Number(time));

it.each([
  [true, [5, 6, 7, 8, 9]],
  [false, [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]],
])("deletes what was deleted during a resend, if deletions are synced: %s", async (sendsDeletions, left) => {
  const { source, target, settings } = await start();
  await resendWhile({ source, target, settings: { ...settings, sendsDeletions } }, ALWAYS, () => {
    // Another node's sync client delivers it immediately.
    for (const { group } of sendsDeletions ? [source, target] : [source])
      group.apply({ kind: "deleteData", patterns: [DEVICE], from: 0n, to: 4n });
  });
  expect(timesOf(await target.group.rows(DEVICE))).toEqual(left);
});

it("drops a series that was dropped meanwhile, and no other", async () => {
  const clusters = await start();
  const { source, target } = clusters;
  await resendWhile(clusters, ALWAYS, () => source.group.apply({ kind: "deleteSeries", patterns: [DEVICE] }));
  expect(target.group.engine.schema.ofDevice(DEVICE).map(({ measurement }) => measurement)).toEqual(["t"]);
});

it("deletes only within its time range, since it would not resend later writes outside it", async () => {
  const clusters = await start();
  const { source, target } = clusters;
  await resendWhile(clusters, { from: 0n, to: 19n }, () => {
    for (const { group } of [source, target]) {
      group.apply({ kind: "deleteSeries", patterns: [DEVICE] });
      group.write(DEVICE, 19, 2);
    }
  });
  expect(timesOf(await target.group.rows(DEVICE))).toEqual([19, 20]);
});

it("does not repeat deletions from before it began", async () => {
  const { source, target, settings } = await start();
  source.group.write(DEVICE, 0, 10);
  const sender = await open(settings);
  await sender.round(signal);
  source.group.apply({ kind: "deleteData", patterns: [DEVICE], from: 20n, to: 29n });
  target.group.write(DEVICE, 20, 1);
  await sender.resend(new PathPattern(DEVICE), () => ALWAYS, signal);
  expect(timesOf(await target.group.rows(DEVICE))).toContain(20);
});

it("continues after a first range that ended before its request", async () => {
  const { source, target, settings } = await start();
  source.group.write("root.sg.other", 0, 1);
  const sender = await open(settings);
  await sender.round(signal);
  source.intercept = async (command) => {
    if (command.do !== "next") return;
    source.intercept = () => undefined;
    // Recording a loss creates the feed in the group, and another feed ends a range.
    source.group.apply({ kind: "expireData", devices: ["root.sg.other"], from: 0n, to: 0n, lackedBy: [command.feed] });
    await source.group.close({ feedPosition: 777, news: [], gone: [], flushedMs: 0 });
    source.group.write(DEVICE, 0, 10);
  };
  await sender.resend(new PathPattern(DEVICE), () => ALWAYS, signal);
  expect(await target.group.rows(DEVICE)).toHaveLength(10);
});

const REFUSED = [DEVICE, "root.sg.other"].map((device) => ({ path: `${device}.s`, reason: "another type" }));

function refusedIn(notes: readonly string[]): readonly string[] {
  return ((JSON.parse(notes.at(-1) ?? "{}") as CopyNote).refused ?? []).map(({ path }) => path);
}

/** Starts a sync target that is up to date and has two recorded rejections. */
async function startWithRefusals() {
  const { source, settings } = await start();
  source.group.write(DEVICE, 0, 10);
  const sender = await open({ ...settings, targetPath: `root.${"f".repeat(30)}` });
  await sender.round(signal);
  const feed = source.feeds[0]?.id ?? 0;
  source.note(feed, GROUP, JSON.stringify({ refused: REFUSED }));
  return { source, sender, feed };
}

it("clears the rejections of resent series, even while another node's client has the group", async () => {
  const { source, sender, feed } = await startWithRefusals();
  source.intercept = (command) =>
    command.do === "next" && command.feed === feed && command.everyMs > 0
      ? { state: "elsewhere", note: source.notes.at(-1), epoch: 0, splits: [] }
      : undefined;
  await sender.resend(new PathPattern(DEVICE), () => ALWAYS, signal);
  expect(refusedIn(source.notes)).toEqual(["root.sg.other.s"]);
});

it("is not undone by a client that is in the middle of a range", async () => {
  const { source, sender, feed } = await startWithRefusals();
  // Its path is too long on the target, so the client writes its note.
  const long = "x".repeat(16_360);
  source.group.write("root.sg.d2", 0, 1, undefined, ["s", long]);
  source.onLink = () => source.note(feed, GROUP, JSON.stringify({ refused: REFUSED.slice(1) }));
  await sender.round(signal);
  expect(refusedIn(source.notes)).toEqual(["root.sg.other.s", `root.sg.d2.${long}`]);
});

it("warns that other nodes must resend the groups that this node lacks", async () => {
  const { source, settings } = await start();
  const warnings: string[] = [];
  const logger = { ...nullLogger, warn: (message: string) => void warnings.push(message) };
  const sender = await Sender.open(portsOf({ logger }), settings);
  onTestFinished(() => sender.close());
  source.group.write(DEVICE, 0, 10);
  for (const otherGroups of [0, 2]) {
    source.otherGroups = otherGroups;
    await sender.resend(new PathPattern(DEVICE), () => ALWAYS, signal);
  }
  expect(warnings).toEqual([expect.stringContaining("this node has 1 of the 3 data groups")]);
});

it("warns that --from-start must not stay in a start script", async () => {
  const { settings } = await start();
  const warnings: string[] = [];
  const logger = { ...nullLogger, warn: (message: string) => void warnings.push(message) };
  const sender = await Sender.open(portsOf({ logger }), { ...settings, fromStart: true });
  onTestFinished(() => sender.close());
  await sender.round(signal);
  await sender.round(signal);
  expect(warnings).toEqual([expect.stringContaining("Remove --from-start")]);
});
