import type { FeedStatus } from "@ringtide/cluster";
import type { ChangeFeed } from "@ringtide/proto";
import { expect, it } from "vitest";
import { problemsOf } from "../src/operator/doctor.ts";
import type { Evidence } from "../src/operator/facts.ts";
import { syncReport } from "../src/operator/sync.ts";
import { soundCluster } from "./support/cluster-facts.ts";

const DAY = 86_400;
const target: ChangeFeed = {
  id: 7,
  name: "centre",
  settings: { kind: "sync", clusterName: "centre", targetPath: "root.f7" },
  isPaused: false,
};
const COMPLETE = { feed: 7, bytesBehind: 0, secondsBehind: 0 };

/** A cluster whose nodes 1 to 4 each lead one group and report these statuses for the sync target. */
function clusterWith(statuses: readonly (FeedStatus | undefined)[], plan: Partial<Evidence> = {}): Evidence {
  const changed = statuses.map((status, i) => [i + 1, status && { replicas: { feeds: [status] } }] as const);
  return soundCluster(Object.fromEntries(changed), { copies: [target], ...plan });
}

function reportOf(...statuses: readonly (FeedStatus | undefined)[]) {
  return syncReport(clusterWith(statuses)).copies[0];
}

it("combines what the leaders of all groups report on a sync target", () => {
  expect(reportOf(COMPLETE, COMPLETE, COMPLETE, COMPLETE)).toEqual({
    ...{ id: "7", name: "centre", settings: target.settings, state: "complete" },
    ...{ bytesBehind: 0, secondsBehind: 0, missesDeletions: false, silentGroups: [] },
    refused: { count: 0, newest: [] },
  });
  const refused = { count: 3, newest: [{ path: "root.a.s", reason: "TEXT there" }] };
  const [late, later] = [
    { feed: 7, bytesBehind: 500, secondsBehind: 60, secondsSilent: 700, refused, lost: { from: "2000", to: "3000" } },
    { feed: 7, bytesBehind: 300, secondsBehind: 90, secondsSilent: 5, lost: { from: "1000", to: "1500" } },
  ];
  expect(reportOf(late, later, COMPLETE, COMPLETE)).toMatchObject({
    ...{ state: "sends", bytesBehind: 800, secondsBehind: 90, secondsSilent: 5, refused },
    lost: { from: "1970-01-01T00:00:01.000Z", to: "1970-01-01T00:00:03.000Z" },
  });
  expect(reportOf(late, COMPLETE, COMPLETE, COMPLETE)).toMatchObject({ state: "waits" });
  const nothing = reportOf({ feed: 7, bytesBehind: 9 }, COMPLETE, COMPLETE, COMPLETE);
  expect(nothing).toMatchObject({ state: "waits" });
  expect(nothing).not.toHaveProperty("secondsBehind");
  // Nodes 1 and 2 are down: their groups have no leader.
  expect(reportOf(undefined, undefined, COMPLETE, COMPLETE)?.silentGroups).toEqual(["data(1,0)", "data(2,0)"]);
});

it("reports when a source cluster last contacted any node, and its rate", () => {
  const source = { feed: 9, clusterName: "f1", clusterUuid: "u", targetPath: "root.f1", passesOn: [] };
  const sources = [source, { ...source, feed: 10, clusterName: "f2" }];
  const contact = (silentMs: number) => ({ node: { sources: [{ feed: 9, silentMs, bytesPerSecond: 100 }] } });
  const { passesOn: _, feed: __, ...shown } = source;
  expect(syncReport(soundCluster({ 1: contact(9000), 3: contact(2000) }, { sources })).sources).toEqual([
    { ...shown, id: "9", secondsSilent: 2, bytesPerSecond: 200 },
    { ...shown, id: "10", clusterName: "f2", bytesPerSecond: 0 },
  ]);
  const silent = soundCluster({ 1: contact(8 * DAY * 1000) }, { sources });
  expect(problemsOf(silent).map(({ problem }) => problem)).toEqual(["source-silent"]);
});

it("makes doctor report sync targets that are stalled for a week, and their permanent losses", () => {
  const found = (status: Partial<FeedStatus>, copies = [target]) =>
    problemsOf(clusterWith([{ ...COMPLETE, ...status }, COMPLETE, COMPLETE, COMPLETE], { copies })).map(
      ({ problem }) => problem,
    );
  expect(found({})).toEqual([]);
  const old = { bytesBehind: 5, secondsBehind: 8 * DAY, secondsSilent: 8 * DAY };
  expect(found(old)).toEqual(["copy-stands-still"]);
  expect(found({ ...old, secondsSilent: 3 })).toEqual([]);
  expect(found({ ...old, secondsSilent: 3 }, [{ ...target, isPaused: true }])).toEqual(["copy-stands-still"]);
  expect(found({ ...old, secondsBehind: 6 * DAY })).toEqual([]);
  // Other groups are being sent, but no sync client runs on the nodes of this one.
  expect(found({ bytesBehind: 5, secondsWaiting: 8 * DAY })).toEqual(["copy-stands-still"]);
  expect(found({ bytesBehind: 5, secondsWaiting: 6 * DAY })).toEqual([]);
  expect(found({ lost: { from: "1", to: "2" }, missesDeletions: true, refused: { count: 1, newest: [] } })).toEqual([
    ...["copy-lost-rows", "copy-lost-deletions", "copy-refused-rows"],
  ]);
});
