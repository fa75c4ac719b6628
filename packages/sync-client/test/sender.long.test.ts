import { getEventListeners, once } from "node:events";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { type Logger, nullLogger, PathPattern, RingtideError } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { Sender, type SenderSettings } from "../src/index.ts";
import { portsOf, useClusters } from "./support/clusters.ts";
import { expectSameRows } from "./support/same-rows.ts";

const start = useClusters();
const { signal } = new AbortController();
const DEVICE = "root.sg.d";

async function sendOnce(settings: SenderSettings) {
  const sender = await Sender.open(portsOf(), settings);
  try {
    return await sender.round(signal);
  } finally {
    sender.close();
  }
}

it("sends rows, updates and deletions to the target, round by round", async () => {
  const { source, target, settings } = await start();
  const sender = await Sender.open(portsOf(), { ...settings, periodMs: 10_000 });
  source.group.write(DEVICE, 0, 1000);
  expect(await sender.round(signal)).toMatchObject({ rows: 1000, ranges: 1, refused: 0 });
  source.group.write(DEVICE, 500, 1000, (time) => -time);
  source.group.apply({ kind: "deleteData", patterns: ["root.**"], from: 0n, to: 9n });
  await sender.round(signal);
  await expectSameRows(target.group, source.group, DEVICE);
  expect((await target.group.rows(DEVICE)).length).toBe(1490);
  const flushes = source.group.flushes;
  source.group.write(DEVICE, 2000, 1);
  await sender.round(signal);
  expect(source.group.flushes, "one file per round").toBe(flushes + 1);
  expect(target.callers[0]?.metadata).toMatchObject({ "ringtide-user": "edge", "ringtide-password": "secret" });
  sender.close();
});

it("sends nothing when there is nothing new", async () => {
  const { source, target, settings } = await start();
  source.group.write(DEVICE, 0, 10);
  const sender = await Sender.open(portsOf(), settings);
  await sender.round(signal);
  await sender.round(signal);
  const greetings = target.greetings.length;
  expect(await sender.round(signal)).toMatchObject({ rows: 0, ranges: 0, sentBytes: 0 });
  expect(target.greetings.length).toBe(greetings);
  sender.close();
});

it("leaves nothing behind after a round", async () => {
  const { source, settings } = await start();
  const running = new AbortController();
  const sender = await Sender.open(portsOf(), settings);
  for (let round = 0; round < 3; round++) {
    source.group.write(DEVICE, round * 10, 10);
    await sender.round(running.signal);
  }
  expect(getEventListeners(running.signal, "abort")).toEqual([]);
  sender.close();
});

it("rereads its node's key when the node has restarted between two rounds, or during a call", async () => {
  const { source, settings } = await start();
  const sender = await Sender.open(portsOf(), settings);
  await sender.round(signal);
  source.group.write(DEVICE, 0, 10);
  source.setKey("the-second-key");
  expect(await sender.round(signal)).toMatchObject({ rows: 10 });

  source.group.write(DEVICE, 10, 10);
  const { intercept } = source;
  source.intercept = () => {
    source.intercept = intercept;
    source.setKey("the-third-key");
    throw new RingtideError("UNAUTHENTICATED", "another key");
  };
  expect(await sender.round(signal)).toMatchObject({ rows: 10 });
  sender.close();
});

it("reports an unreadable file to its node, and continues with an intact copy", async () => {
  const { source, target, settings } = await start();
  source.group.write(DEVICE, 0, 1000);
  const told: (string | undefined)[] = [];
  source.onLink = (directory, damaged) => {
    told.push(damaged);
    const file = readdirSync(directory).find((name) => name.endsWith(".tsfile")) ?? "";
    // Flips a bit the first time. The second flip restores the file.
    const bytes = readFileSync(`${directory}/${file}`);
    const at = bytes.length >> 1;
    bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
    if (told.length <= 2) writeFileSync(`${directory}/${file}`, bytes);
  };
  expect(await sendOnce(settings)).toMatchObject({ ranges: 1 });
  expect(told).toEqual([undefined, expect.stringMatching(/^\d+-\d+\.tsfile$/)]);
  expect(await target.group.rows(DEVICE)).toHaveLength(1000);
});

it("puts rows below the target path, and leaves out other storage groups and deletions", async () => {
  const { source, target, settings } = await start();
  source.storageGroups = ["root.a", "root.b"];
  source.group.write("root.a.d", 0, 10);
  source.group.write("root.b.d", 0, 10);
  const chosen = { ...settings, targetPath: "root.f7", storageGroups: ["root.a"], sendsDeletions: false };
  await sendOnce(chosen);
  source.group.apply({ kind: "deleteData", patterns: ["root.a.**"], from: 0n, to: 4n });
  source.group.write("root.a.d", 10, 5);
  await sendOnce(chosen);
  expect(await target.group.rows("root.f7.a.d")).toHaveLength(15);
  const series = target.group.engine.schema.match(new PathPattern("root"), { prefix: true });
  expect(Array.from(series, ({ device }) => device)).toEqual(["root.f7.a.d"]);
  expect(target.greetings.at(-1)).toMatchObject({ targetPath: "root.f7", storageGroups: ["root.f7.a"] });
});

it("leaves out series whose paths are too long on the target, and records them", async () => {
  const { source, target, settings } = await start();
  const long = "x".repeat(16_360);
  source.group.write(DEVICE, 0, 3, undefined, ["s", long]);
  const report = await sendOnce({ ...settings, targetPath: `root.${"f".repeat(30)}` });
  expect(report).toMatchObject({ rows: 3, refused: 1 });
  expect(JSON.parse(source.notes.at(-1) ?? "").refused).toMatchObject([{ path: `root.sg.d.${long}` }]);
  expect(await target.group.rows(`root.${"f".repeat(30)}.sg.d`)).toHaveLength(3);
});

it("records rejected series even when the round ends early", async () => {
  const { source, target, settings } = await start();
  const long = "x".repeat(16_360);
  source.group.write(DEVICE, 0, 3, undefined, ["s", long]);
  target.fault = ({ chunk }) => (chunk !== null && target.chunks.length > 0 ? "breaks before" : undefined);
  const round = sendOnce({ ...settings, targetPath: `root.${"f".repeat(30)}`, maxFailures: 1 });
  await expect(round).rejects.toMatchObject({ code: "NET_CLOSED" });
  expect(JSON.parse(source.notes.at(-1) ?? "{}").refused).toMatchObject([{ path: `root.sg.d.${long}` }]);
});

it("sends a storage group from when it is added to the list, and the rest when it is told to", async () => {
  const { source, target, settings } = await start();
  source.storageGroups = ["root.a", "root.b"];
  for (const device of ["root.a.d", "root.b.d"]) source.group.write(device, 0, 10);
  await sendOnce({ ...settings, storageGroups: ["root.a"] });
  source.group.write("root.b.d", 10, 5);
  const both = { ...settings, storageGroups: ["root.a", "root.b"] };
  await sendOnce(both);
  const rows = await source.group.rows("root.b.d");
  expect(await target.group.rows("root.b.d")).toEqual(rows.slice(10));
  const sender = await Sender.open(portsOf(), both);
  await sender.resend(new PathPattern("root.b"), () => ({ from: 0n, to: 99n }), signal);
  sender.close();
  expect(await target.group.rows("root.b.d")).toEqual(rows);
});

it("announces new storage groups to the target", async () => {
  const { source, target, settings } = await start();
  const sender = await Sender.open(portsOf(), settings);
  source.group.write(DEVICE, 0, 10);
  await sender.round(signal);
  source.storageGroups = ["root.sg", "root.other"];
  source.group.write("root.other.d", 0, 10);
  await sender.round(signal);
  expect(target.greetings.at(-1)?.storageGroups).toEqual(["root.sg", "root.other"]);
  sender.close();
});

it("starts from scratch only on request", async () => {
  const { source, target, settings } = await start();
  source.group.write(DEVICE, 0, 10);
  await sendOnce(settings);
  const [first] = source.feeds;
  target.clusterUuid = "another";
  await expect(sendOnce(settings)).rejects.toMatchObject({
    code: "CLUSTER_MISMATCH",
    message: expect.stringContaining("--from-start"),
  });
  expect(source.feeds).toEqual([first]);
  expect(await sendOnce({ ...settings, fromStart: true })).toMatchObject({ ranges: 1 });
  expect(source.feeds).toMatchObject([{ name: "centre", settings: { clusterUuid: "another" } }]);
  expect(source.feeds[0]?.id).not.toBe(first?.id);
  await expect(sendOnce({ ...settings, targetPath: "root.b" })).rejects.toMatchObject({ code: "CONFIG_CONFLICT" });
});

it.each([
  ["UNAUTHENTICATED", "password_file"],
  ["NO_PERMISSION", "grant"],
  ["CONFIG_MISMATCH", "precision"],
] as const)("ends the round at once when the centre refuses it with %s", async (code, advice) => {
  const { target, settings } = await start();
  target.greet = () => {
    throw new RingtideError(code, "another precision");
  };
  await expect(sendOnce(settings)).rejects.toMatchObject({ code, message: expect.stringContaining(advice) });
  expect(target.greetings).toHaveLength(1);
});

it("needs operator action when the target knows another range at this position", async () => {
  const { source, target, settings } = await start();
  source.group.write(DEVICE, 0, 10);
  target.fault = () => ({ refuses: new RingtideError("SOURCE_MISMATCH", "another range") });
  await expect(sendOnce(settings)).rejects.toMatchObject({
    code: "SOURCE_MISMATCH",
    message: expect.stringContaining("--from-start"),
  });
});

it("does nothing while the sync target is paused", async () => {
  const { source, settings } = await start();
  source.group.write(DEVICE, 0, 10);
  await sendOnce(settings);
  source.feeds = source.feeds.map((feed) => ({ ...feed, isPaused: true }));
  source.group.write(DEVICE, 10, 10);
  expect(await sendOnce(settings)).toMatchObject({ ranges: 0, isPaused: true });
});

it("logs a failure, a pause and a recovery once each, however many rounds they last", async () => {
  const { source, target, settings } = await start();
  const lines: string[] = [];
  const note = (message: string) => lines.push(message);
  const logger: Logger = { ...nullLogger, info: note, warn: note, error: note };
  const sender = await Sender.open(portsOf({ logger }), { ...settings, periodMs: 200, maxFailures: 2 });
  const stop = new AbortController();
  const running = sender.run(stop.signal);
  const arrived = async () => expect.poll(() => target.group.rows(DEVICE)).toEqual(await source.group.rows(DEVICE));
  source.group.write(DEVICE, 0, 10);
  await arrived();
  let refusals = 0;
  target.greet = () => {
    refusals++;
    throw new RingtideError("OVERLOADED", "busy");
  };
  await eventually("the target has rejected several attempts", () => {
    // The stream of a round in progress needs no greeting.
    source.group.write(DEVICE, 10, 10);
    return refusals > 6;
  });
  expect(source.trouble).toBe("OVERLOADED");
  const pause = (isPaused: boolean) => {
    source.feeds = source.feeds.map((feed) => ({ ...feed, isPaused }));
  };
  pause(true);
  const asked = source.asked.length;
  await expect.poll(() => source.asked.length).toBeGreaterThan(asked + 10);
  target.greet = () => undefined;
  pause(false);
  await arrived();
  await expect.poll(() => lines).toHaveLength(3);
  expect(lines).toEqual([
    "sync attempt failed; retrying",
    "the sync target is paused; nothing is sent",
    "sync resumed",
  ]);
  stop.abort();
  await running;
  sender.close();
});

it("clears its error at the node when it is stopped", async () => {
  const { source, target, settings } = await start();
  source.group.write(DEVICE, 0, 10);
  target.greet = () => {
    throw new RingtideError("NO_PERMISSION", "nothing for you");
  };
  const sender = await Sender.open(portsOf(), settings);
  const stop = new AbortController();
  const running = sender.run(stop.signal);
  await expect.poll(() => source.trouble).toBe("NO_PERMISSION");
  stop.abort();
  await running;
  expect(source.trouble).toBeUndefined();
  sender.close();
});

it("reports why a resend failed, even when it cannot end its feed", async () => {
  const { source, target, settings } = await start();
  source.group.write(DEVICE, 0, 10);
  await sendOnce(settings);
  target.fault = () => {
    source.refusesToEnd = true;
    return { refuses: new RingtideError("NO_PERMISSION", "nothing for you") };
  };
  const sender = await Sender.open(portsOf(), settings);
  const range = () => ({ from: 0n, to: 9n });
  await expect(sender.resend(new PathPattern(DEVICE), range, signal)).rejects.toMatchObject({ code: "NO_PERMISSION" });
  sender.close();
});

it("reports where it looked when no node has served from the data directory", async () => {
  const { settings } = await start();
  await expect(sendOnce({ ...settings, dataDirectory: `${settings.dataDirectory}/none` })).rejects.toMatchObject({
    code: "NET_UNREACHABLE",
    message: expect.stringContaining("data_dirs"),
  });
});

it("mentions the allowlist when the target disconnects immediately", async () => {
  const { settings } = await start();
  const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await expect(sendOnce({ ...settings, addresses: [{ host: "127.0.0.1", port }] })).rejects.toMatchObject({
    code: "NET_UNREACHABLE",
    message: expect.stringContaining("ip_white_list"),
  });
  server.close();
});

it("reports which cluster is not running", async () => {
  const { source, settings } = await start();
  const listener = await portsOf().net.listen(
    { host: "127.0.0.1", port: 0 },
    { service: "none", maxConnections: 1, maxMessageBytes: 1, handlers: {} },
  );
  const closed = listener.address;
  await listener.close(0);
  await expect(sendOnce({ ...settings, addresses: [closed] })).rejects.toMatchObject({
    code: "NET_UNREACHABLE",
    message: expect.stringContaining("is_sync_enable"),
  });
  const endpoint = JSON.stringify({ address: `${closed.host}:${closed.port}` });
  writeFileSync(`${source.dataDirectory}/owner-door.json`, endpoint);
  await expect(sendOnce(settings)).rejects.toMatchObject({
    code: "NET_UNREACHABLE",
    message: expect.stringContaining(`the node of ${source.dataDirectory} is not running`),
  });
});

it("sends some series and times again, as they are now, and only once", async () => {
  const { source, target, settings } = await start();
  source.group.write(DEVICE, 0, 5000, undefined, ["s", "t"]);
  source.group.write("root.sg.other", 0, 100);
  await sendOnce({ ...settings, storageGroups: ["root.sg.other"] });
  source.group.write(DEVICE, 1000, 10, (time) => -time, ["s"]);
  const sender = await Sender.open(portsOf(), settings);
  const report = await sender.resend(new PathPattern(`${DEVICE}.s`), () => ({ from: 1000n, to: 4499n }), signal);
  expect(report).toMatchObject({ rows: 3500 });
  const expected = (await source.group.rows(DEVICE)).filter(([time]) => time >= 1000n && time < 4500n);
  expect(await target.group.rows(DEVICE)).toEqual(expected);
  expect(source.feeds, "its feed is gone").toHaveLength(1);
  expect(await sender.resend(new PathPattern("root.none"), () => ({ from: 0n, to: 9n }), signal)).toMatchObject({
    rows: 0,
  });
  sender.close();
});

it("names the feed's target cluster in each greeting that has a feed", async () => {
  const { source, target, settings } = await start();
  const sender = await Sender.open(portsOf(), settings);
  source.group.write(DEVICE, 0, 10);
  await sender.round(signal);
  target.clusterUuid = "another";
  source.group.write(DEVICE, 10, 10);
  await expect(sender.round(signal)).rejects.toThrow("another cluster now responds");
  sender.close();
  const meant = target.greetings.filter(({ feed }) => feed > 0).map(({ centreUuid }) => centreUuid);
  expect(new Set(meant)).toEqual(new Set(["centre-uuid"]));
});
