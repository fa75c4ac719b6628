import { encodeCommand, type LooseValue } from "@ringtide/engine";
import { DataType } from "@ringtide/tsfile";
import { beforeAll, expect, it } from "vitest";
import { GROUP } from "../support/nodes.ts";
import type { VirtualNodes } from "../support/virtual-nodes.ts";
import { insertRow, leaderOf, startNodes } from "../support/written-rows.ts";

/** Tests rows that must wait for earlier writes while many are in flight. A commit takes a few ms of virtual time. */
const ONE: LooseValue = { kind: "integer", value: 1n };

let nodes: VirtualNodes;
beforeAll(async () => {
  nodes = await startNodes({ maxEntryBytes: 20_000 });
});

it("assigns a timestamp to a row while other rows of its device arrive with their own", async () => {
  const leader = leaderOf(nodes);
  const device = "root.busy.clocks";
  const { scheduler } = nodes.world;
  const clients = scheduler.owner("clients");
  await nodes.during(insertRow(leader, device, 1n, { s: ONE }));
  let isDone = false;
  const others: Promise<void>[] = [];
  const writeOn = async () => {
    while (!isDone) {
      others.push(insertRow(leader, device, BigInt(Math.floor(leader.cluster.time.nowMs)), { s: ONE }));
      await new Promise<void>((resolve) => scheduler.schedule(nodes.world.nowMs + 0.5, clients, "wait", resolve));
    }
  };
  const writing = writeOn();
  const startedMs = nodes.world.nowMs;
  const row = insertRow(leader, device, undefined, { s: ONE }).finally(() => {
    isDone = true;
  });
  await nodes.during(row);
  expect(nodes.world.nowMs - startedMs).toBeLessThan(500);
  await nodes.during(Promise.all([writing, ...others]));
});

it.each([
  ["that have nothing for a series that is not there", () => ({ s: ONE, t: { kind: "null" } }) as const],
  ["that each make a series of their device", (i: number) => ({ [`s${i}`]: ONE })],
])("writes rows concurrently %s", async (name, valuesOf) => {
  const leader = leaderOf(nodes);
  const device = `root.busy.d${name.length}`;
  await nodes.during(insertRow(leader, device, 1n, { s: ONE }));
  const startedMs = nodes.world.nowMs;
  const rows = Array.from({ length: 200 }, (_, i) => insertRow(leader, device, BigInt(i + 2), valuesOf(i)));
  await nodes.during(Promise.all(rows));
  expect(nodes.world.nowMs - startedMs).toBeLessThan(100);
});

it("writes rows while series of other devices are being deleted", async () => {
  const leader = leaderOf(nodes);
  const { scheduler } = nodes.world;
  const clients = scheduler.owner("deleting clients");
  await nodes.during(insertRow(leader, "root.busy.kept", 1n, { s: ONE }));
  let isDone = false;
  const deletions: Promise<unknown>[] = [];
  const deleteOn = async () => {
    while (!isDone) {
      const patterns = [`root.busy.gone${deletions.length}.s`, "root.*.kept.t"];
      const payload = encodeCommand(undefined, { kind: "deleteSeries", patterns });
      deletions.push(leader.cluster.coordinator.write(GROUP, undefined, () => payload));
      await new Promise<void>((resolve) => scheduler.schedule(nodes.world.nowMs + 0.2, clients, "wait", resolve));
    }
  };
  const deleting = deleteOn();
  const startedMs = nodes.world.nowMs;
  const row = insertRow(leader, "root.busy.kept", 2n, { s: ONE }).finally(() => {
    isDone = true;
  });
  await nodes.during(row);
  expect(nodes.world.nowMs - startedMs).toBeLessThan(100);
  await nodes.during(Promise.all([deleting, ...deletions]));
});

it("gives a number the type of a series that is being created, even if a later change was refused for lack of space", async () => {
  const leader = leaderOf(nodes);
  const { coordinator } = leader.cluster;
  const write = (payload: Uint8Array) =>
    coordinator
      .write(GROUP, undefined, () => payload.slice())
      .then(
        () => "written",
        ({ code }: { readonly code: string }) => code,
      );
  await nodes.during(insertRow(leader, "root.busy.filler", 1n, { t: { kind: "text", value: "x" } }));
  const outcomes: string[][] = [];
  for (let i = 0; i < 10; i++) {
    const device = `root.busy.race${i}`;
    const series = (measurement: string) => {
      const path = `${device}.${measurement}`;
      return { path, type: DataType.FLOAT, encoding: "", compression: "" };
    };
    const create = (...names: readonly string[]) =>
      encodeCommand(undefined, { kind: "createSeries", series: names.map(series) });
    const long: LooseValue = { kind: "text", value: "x".repeat(19_000) };
    const filler = encodeCommand(undefined, {
      kind: "insertRows",
      rows: [{ device: "root.busy.filler", time: BigInt(i), measurements: ["t"], values: [long] }],
    });
    const first = write(create("s"));
    const fillers = Array.from({ length: 8 }, () => write(filler));
    const again = write(create("s", ...Array.from({ length: 300 }, (_, k) => `other${k}`)));
    // The three writes are on their way to the log before the row arrives.
    const row = new Promise<void>((resolve) => {
      const { scheduler } = nodes.world;
      scheduler.schedule(nodes.world.nowMs + 0.01, scheduler.owner("client"), "wait", resolve);
    }).then(() =>
      insertRow(leader, device, 1n, { s: { kind: "integer", value: 16_777_217n } }).then(
        () => "written",
        ({ code }: { readonly code: string }) => code,
      ),
    );
    outcomes.push(await nodes.during(Promise.all([first, again, row])));
    await nodes.during(Promise.all(fillers));
  }
  expect(outcomes).toEqual(outcomes.map(() => ["written", "OVERLOADED", "VALUE_OUT_OF_RANGE"]));
});
