import { PathPattern } from "@ringtide/common";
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
  { edge, settings }: Awaited<ReturnType<typeof start>>,
  range: TimeRange,
  meanwhile: () => void,
): Promise<void> {
  edge.group.write(DEVICE, 0, 10, undefined, ["s", "t"]);
  const sender = await open(settings);
  await sender.round(signal);
  edge.onLink = () => {
    edge.onLink = () => undefined;
    meanwhile();
  };
  await sender.resend(new PathPattern(`${DEVICE}.s`), () => range, signal);
}

const timesOf = (rows: readonly (readonly [bigint, unknown])[]) => rows.map(([time]) => Number(time));

it.each([
  [true, [5, 6, 7, 8, 9]],
  [false, [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]],
])("deletes what was deleted during a resend, if deletions are synced: %s", async (sendsDeletions, left) => {
  const { edge, centre, settings } = await start();
  await resendWhile({ edge, centre, settings: { ...settings, sendsDeletions } }, ALWAYS, () => {
    // Another node's sync client delivers it immediately.
    for (const { group } of sendsDeletions ? [edge, centre] : [edge])
      group.apply({ kind: "deleteData", patterns: [DEVICE], from: 0n, to: 4n });
  });
  expect(timesOf(await centre.group.rows(DEVICE))).toEqual(left);
});

it("drops a series that was dropped meanwhile, and no other", async () => {
  const clusters = await start();
  const { edge, centre } = clusters;
  await resendWhile(clusters, ALWAYS, () => edge.group.apply({ kind: "deleteSeries", patterns: [DEVICE] }));
  expect(centre.group.engine.schema.ofDevice(DEVICE).map(({ measurement }) => measurement)).toEqual(["t"]);
});

it("deletes only within its time range, since it would not resend later writes outside it", async () => {
  const clusters = await start();
  const { edge, centre } = clusters;
  await resendWhile(clusters, { from: 0n, to: 19n }, () => {
    for (const { group } of [edge, centre]) {
      group.apply({ kind: "deleteSeries", patterns: [DEVICE] });
      group.write(DEVICE, 19, 2);
    }
  });
  expect(timesOf(await centre.group.rows(DEVICE))).toEqual([19, 20]);
});

it("does not repeat deletions from before it began", async () => {
  const { edge, centre, settings } = await start();
  edge.group.write(DEVICE, 0, 10);
  const sender = await open(settings);
  await sender.round(signal);
  edge.group.apply({ kind: "deleteData", patterns: [DEVICE], from: 20n, to: 29n });
  centre.group.write(DEVICE, 20, 1);
  await sender.resend(new PathPattern(DEVICE), () => ALWAYS, signal);
  expect(timesOf(await centre.group.rows(DEVICE))).toContain(20);
});

it("continues after a first range that ended before its request", async () => {
  const { edge, centre, settings } = await start();
  edge.group.write("root.sg.other", 0, 1);
  const sender = await open(settings);
  await sender.round(signal);
  edge.intercept = async (command) => {
    if (command.do !== "next") return;
    edge.intercept = () => undefined;
    // Recording a loss creates the feed in the group, and another feed ends a range.
    edge.group.apply({ kind: "expireData", devices: ["root.sg.other"], from: 0n, to: 0n, lackedBy: [command.feed] });
    await edge.group.close({ feedPosition: 777, news: [], gone: [], flushedMs: 0 });
    edge.group.write(DEVICE, 0, 10);
  };
  await sender.resend(new PathPattern(DEVICE), () => ALWAYS, signal);
  expect(await centre.group.rows(DEVICE)).toHaveLength(10);
});

const REFUSED = [DEVICE, "root.sg.other"].map((device) => ({ path: `${device}.s`, reason: "another type" }));

function refusedIn(notes: readonly string[]): readonly string[] {
  return ((JSON.parse(notes.at(-1) ?? "{}") as CopyNote).refused ?? []).map(({ path }) => path);
}

/** Starts a sync target that is up to date and has two recorded rejections. */
async function startWithRefusals() {
  const { edge, settings } = await start();
  edge.group.write(DEVICE, 0, 10);
  const sender = await open({ ...settings, targetPath: `root.${"f".repeat(30)}` });
  await sender.round(signal);
  const feed = edge.feeds[0]?.id ?? 0;
  edge.note(feed, GROUP, JSON.stringify({ refused: REFUSED }));
  return { edge, sender, feed };
}

it("clears the rejections of resent series, even while another node's client has the group", async () => {
  const { edge, sender, feed } = await startWithRefusals();
  edge.intercept = (command) =>
    command.do === "next" && command.feed === feed && command.everyMs > 0
      ? { state: "elsewhere", note: edge.notes.at(-1), epoch: 0, splits: [] }
      : undefined;
  await sender.resend(new PathPattern(DEVICE), () => ALWAYS, signal);
  expect(refusedIn(edge.notes)).toEqual(["root.sg.other.s"]);
});

it("is not undone by a client that is in the middle of a range", async () => {
  const { edge, sender, feed } = await startWithRefusals();
  // Its path is too long on the target, so the client writes its note.
  const long = "x".repeat(1000);
  edge.group.write("root.sg.d2", 0, 1, undefined, ["s", long]);
  edge.onLink = () => edge.note(feed, GROUP, JSON.stringify({ refused: REFUSED.slice(1) }));
  await sender.round(signal);
  expect(refusedIn(edge.notes)).toEqual(["root.sg.other.s", `root.sg.d2.${long}`]);
});
