import { statSync } from "node:fs";
import { type ClusterOptions, forceQuorum, SECRET_FILE } from "@ringtide/cluster";
import { deferred, META_GROUP, type Net, utf8Bytes } from "@ringtide/common";
import { hasFileModes } from "@ringtide/common/node";
import { DiskImage } from "@ringtide/testkit";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { GROUP, SECRET, writeCommand } from "../support/nodes.ts";
import { RealNodes } from "../support/real-nodes.ts";
import { admits, HELD, statusOf, storedSecret, untilSettled } from "../support/secrets.ts";
import { addressesOf, type Start, simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

const REFUSED = { key: false, old: false };
const KEY_ONLY = { key: true, old: false };
const JOIN = { join: { replace: false } };
const DELETION = { kind: "deleteData", patterns: ["root.a.d.s"], from: 0n, to: 9n } as const;
const STEPS = ["distribute", "switch", "retire"] as const;

function leaderOf(nodes: VirtualNodes): number | undefined {
  return nodes.all.find(({ cluster }) => cluster.replica(META_GROUP)?.raft.status().leaderReady)?.cluster.self;
}

function termsOf(nodes: VirtualNodes): readonly number[] {
  return nodes.all.flatMap(({ cluster }) => cluster.localStatus().replicas.map(({ term }) => term));
}

function endHold(nodes: VirtualNodes): void {
  for (const { cluster } of nodes.all) cluster.changeLimits({ heldVersion: undefined });
}

/** Forms three nodes, and returns a function that starts a rotation or ends the hold. */
async function prepare(nodes: VirtualNodes, kind: string, how: Start = {}): Promise<() => Promise<unknown>> {
  const internalSecret = kind === "upgrade without a secret" ? "" : SECRET;
  if (kind === "rotation") await nodes.form(3, {}, () => how);
  else await formOpen(nodes, { internalSecret }, how);
  await nodes.pass(5000);
  return async () => (kind === "rotation" ? nodes.node(2).cluster.rotateSecret() : endHold(nodes));
}

/** An open cluster stores no secret, so it can be restarted with any, like one of 0.6.0. */
async function formOpen(nodes: VirtualNodes, changes: Partial<ClusterOptions>, how: Start = {}): Promise<void> {
  await nodes.form(3, changes, () => ({ changes: { ...HELD, internalSecret: SECRET } }));
  await nodes.stop(1, 2, 3);
  await Promise.all([1, 2, 3].map((id) => nodes.start(id, { ...how, changes: HELD })));
}

async function expectAllConnected(nodes: VirtualNodes): Promise<void> {
  const secret = (await storedSecret(nodes, nodes.all[0]?.cluster.self ?? 0)) ?? "";
  for (const [id, { cluster }] of nodes.running) {
    expect(await admits(nodes, id, secret)).toEqual(KEY_ONLY);
    expect(await admits(nodes, id, "")).toEqual(REFUSED);
    await nodes.poll("all answer", async () => {
      const statuses = await cluster.clusterStatus();
      return [...statuses.values()].filter((status) => status !== undefined).length === nodes.running.size;
    });
  }
}

/** Collects the errors with which the streams of other nodes end on this one. */
function withStreamErrors(net: Net, errors: string[]): Net {
  return {
    resolves: (host) => net.resolves(host),
    connect: (address, options) => net.connect(address, options),
    listen: (address, options) => {
      const duplex = { ...options.handlers.duplex };
      for (const [method, serve] of Object.entries(duplex))
        duplex[method] = (stream, caller) => {
          const onClose = stream.onClose.bind(stream);
          stream.onClose = (handler) =>
            onClose((error) => {
              if (error !== undefined) errors.push(`${method}: ${error.message}`);
              handler(error);
            });
          serve(stream, caller);
        };
      return net.listen(address, { ...options, handlers: { ...options.handlers, duplex } });
    },
  };
}

const KINDS = ["rotation", "upgrade with a secret", "upgrade without a secret"];

it.each(KINDS)("%s breaks no stream and causes no election, and no write fails or waits", (kind) =>
  simulate(async (nodes) => {
    const errors: string[] = [];
    const begin = await prepare(nodes, kind, { net: (net) => withStreamErrors(net, errors) });
    errors.length = 0;
    const before = { id: statusOf(nodes, 1)?.id, terms: termsOf(nodes) };
    let isDone = false;
    let longestMs = 0;
    const writers = nodes.all.map(async (node) => {
      while (!isDone) {
        const startMs = nodes.world.nowMs;
        await writeCommand(node, GROUP, DELETION);
        longestMs = Math.max(longestMs, nodes.world.nowMs - startMs);
        await nodes.pass(20);
      }
    });
    await nodes.pass(500);
    await begin();
    await untilSettled(nodes, before.id);
    await nodes.pass(3000);
    isDone = true;
    await Promise.all(writers);
    expect(termsOf(nodes)).toEqual(before.terms);
    expect(errors).toEqual([]);
    expect(longestMs).toBeLessThan(200);
    await expectAllConnected(nodes);
    expect(await admits(nodes, 1, SECRET)).toEqual(kind === "upgrade with a secret" ? KEY_ONLY : REFUSED);
  }),
);

const CASES = KINDS.flatMap((kind) => STEPS.map((step) => [kind, step] as const));

/** Resolves when the leader has begun the step. Polling would miss the short ones. */
async function untilStep(nodes: VirtualNodes, step: (typeof STEPS)[number], earlierId?: string): Promise<number> {
  const leader = leaderOf(nodes) ?? 0;
  const hasBegun = (): boolean => {
    const status = statusOf(nodes, leader);
    if (step === "distribute") return status?.step !== undefined;
    return step === "switch" ? status?.id !== earlierId : status?.step === "retire" || status?.step === "switch";
  };
  while (!hasBegun()) await nodes.pass(1);
  if (step === "retire") while (statusOf(nodes, leader)?.step !== undefined) await nodes.pass(1);
  return leader;
}

it.each(CASES)("%s survives the leader's power loss at the step %s", (kind, step) =>
  simulate(async (nodes) => {
    const begin = await prepare(nodes, kind);
    const earlier = statusOf(nodes, 1)?.id;
    await begin();
    const leader = await untilStep(nodes, step, earlier);
    nodes.running.delete(leader);
    nodes.machine(leader).losePower();
    await nodes.pass(10_000);
    await nodes.start(leader);
    await untilSettled(nodes, earlier);
    await expectAllConnected(nodes);
  }),
);

it.each(CASES)("%s does not lock out a node that joins at the step %s", (kind, step) =>
  simulate(async (nodes) => {
    const begin = await prepare(nodes, kind);
    const earlier = statusOf(nodes, 1)?.id;
    await begin();
    const internalSecret = await storedSecret(nodes, await untilStep(nodes, step, earlier));
    await nodes.start(4, { changes: { ...JOIN, ...(internalSecret !== undefined && { internalSecret }) } }).catch(
      // The secret was replaced before the request arrived.
      async (error: unknown) => {
        expect(error).toMatchObject({ code: "UNAUTHENTICATED" });
        expect(nodes.node(1).cluster.members).toHaveLength(3);
        await nodes.start(4, { changes: { ...JOIN, internalSecret: (await storedSecret(nodes, 1)) ?? "" } });
      },
    );
    await untilSettled(nodes, earlier);
    await expectAllConnected(nodes);
  }),
);

it("does not lock out a node that joins through a member just before that gets the new secret", () =>
  simulate(async (nodes) => {
    const joined = deferred<void>();
    const slowSecrets = (net: Net): Net => ({
      resolves: (host) => net.resolves(host),
      listen: (address, options) => net.listen(address, options),
      connect: (address, options) => {
        const connection = net.connect(address, options);
        return {
          unary: async (method, ...call) => {
            if (method === "Secrets") await joined.promise;
            return connection.unary(method, ...call);
          },
          serverStream: (...call) => connection.serverStream(...call),
          duplex: (method) => connection.duplex(method),
          close: () => connection.close(),
        };
      },
    });
    await nodes.form(3, {}, () => ({ net: slowSecrets }));
    await nodes.pass(5000);
    const earlier = statusOf(nodes, 1)?.id;
    const leader = leaderOf(nodes) ?? 0;
    await nodes.node(leader).cluster.rotateSecret();
    await nodes.pass(500);
    await nodes.start(4, { changes: { ...JOIN, seeds: [addressesOf((leader % 3) + 1)] } });
    joined.resolve();
    await untilSettled(nodes, earlier);
    await expectAllConnected(nodes);
  }));

it("a member that is down delays a rotation until it is replaced, and concurrent rotations end with one secret", () =>
  simulate(async (nodes) => {
    await nodes.form(3);
    const earlier = statusOf(nodes, 1)?.id;
    nodes.kill(3);
    await Promise.all([1, 2].map((id) => nodes.node(id).cluster.rotateSecret()));
    await nodes.pass(20_000);
    expect(statusOf(nodes, leaderOf(nodes) ?? 0)).toMatchObject({ id: earlier, step: "distribute", waitingFor: [3] });
    nodes.machine(3).disk.clear();
    await nodes.start(3, { changes: { join: { replace: true } } });
    await untilSettled(nodes, earlier);
    await expectAllConnected(nodes);
  }));

it("force-quorum lets a survivor finish a rotation", () =>
  simulate(async (nodes) => {
    await nodes.form(3);
    const earlier = statusOf(nodes, 1)?.id;
    await nodes.node(1).cluster.rotateSecret();
    await nodes.until("node 3 has switched", () => statusOf(nodes, 3)?.id !== earlier);
    for (const id of [1, 2]) nodes.kill(id);
    await nodes.pass(5000);
    await forceQuorum(nodes.node(3).cluster, { isTrial: false, acceptsLoss: true });
    await untilSettled(nodes, earlier);
    expect(await admits(nodes, 3, SECRET)).toEqual(REFUSED);
  }));

it("a removed node deletes its secret", () =>
  simulate(async (nodes) => {
    const removals: Error[] = [];
    await nodes.form(4, { onRemoved: (error) => removals.push(error) });
    await nodes.node(1).cluster.coordinator.writeMeta(undefined, { kind: "removeNode", node: 4 });
    await nodes.until("node 4 is removed", () => removals.length > 0);
    expect(await storedSecret(nodes, 4)).toBeUndefined();
  }));

it("a node that was removed while it was down does not start after a rotation, unless only some members refuse it", () =>
  simulate(async (nodes) => {
    await nodes.form(4);
    const earlier = statusOf(nodes, 1)?.id;
    nodes.kill(4);
    await nodes.node(1).cluster.rotateSecret();
    await nodes.node(1).cluster.coordinator.writeMeta(undefined, { kind: "removeNode", node: 4 });
    await untilSettled(nodes, earlier);
    await expect(nodes.start(4)).rejects.toThrow("If the node was removed");
    await nodes.stop(2, 3);
    await nodes.start(4);
    expect(nodes.logged("the other members refuse this node's secret")).toHaveLength(1);
  }));

it("a held cluster stays open and stores nothing, also on a node that joins", () =>
  simulate(async (nodes) => {
    await nodes.form(3, HELD);
    await nodes.start(4, { changes: { ...JOIN, heldVersion: undefined } });
    await nodes.pass(10_000);
    for (const id of [1, 4]) {
      expect(await admits(nodes, id, SECRET)).toEqual({ key: true, old: true });
      expect(await admits(nodes, id, "")).toEqual(REFUSED);
      expect(await storedSecret(nodes, id)).toBeUndefined();
    }
    await expect(nodes.node(1).cluster.rotateSecret()).rejects.toMatchObject({ code: "UNSUPPORTED" });
  }));

it.each(["", "short", "PUT-YOUR-OWN-HERE"])(
  "with tls=required, the secret '%s' never replaces a certificate, and the upgrade still ends",
  (internalSecret) =>
    simulate(async (nodes) => {
      await formOpen(nodes, { internalSecret, tls: "required" });
      await nodes.start(4, { changes: JOIN });
      for (const id of [1, 4]) expect((await admits(nodes, id, internalSecret)).key).toBe(false);
      endHold(nodes);
      await untilSettled(nodes);
      await expectAllConnected(nodes);
      expect(await admits(nodes, 1, internalSecret)).toEqual(REFUSED);
      await nodes.stop(1);
      await nodes.start(1);
      await expectAllConnected(nodes);
    }),
);

it("the upgrade replaces the manual's placeholder, which everybody knows", () =>
  simulate(async (nodes) => {
    const internalSecret = "PUT-YOUR-OWN-HERE";
    await formOpen(nodes, { internalSecret });
    endHold(nodes);
    await untilSettled(nodes);
    await nodes.stop(1);
    await nodes.start(1);
    await expectAllConnected(nodes);
    expect(await admits(nodes, 1, internalSecret)).toEqual(REFUSED);
  }));

it("internal_secret_file replaces the empty secret, and no call sends it in a header", () =>
  simulate(async (nodes) => {
    await formOpen(nodes, { internalSecret: "" });
    const calls = new Set<string>();
    const watched = (net: Net): Net => ({
      resolves: (host) => net.resolves(host),
      connect: (address, options) => net.connect(address, options),
      listen: (address, options) =>
        net.listen(address, {
          ...options,
          authorize: (caller) => {
            calls.add(`${caller.keyId === undefined ? "old" : "key"}: ${caller.metadata["ringtide-secret"]}`);
            options.authorize?.(caller);
          },
        }),
    });
    for (const id of [1, 2, 3]) {
      await nodes.machine(id).process?.disk.replaceFile("/secret", utf8Bytes(SECRET));
      await nodes.stop(id);
      await nodes.start(id, { changes: { internalSecretFile: "/secret" }, net: watched });
    }
    await untilSettled(nodes);
    expect(await storedSecret(nodes, 1)).toBe(SECRET);
    expect([...calls].sort()).toEqual(["key: undefined", "old: "]);
  }));

it.each([
  ["--replace", { replace: true }],
  ["--accept-stale", { replace: false, acceptsStale: true }],
])("a copy from before the upgrade is found to be stale, and returns closed with %s", (_, join) =>
  simulate(async (nodes) => {
    await formOpen(nodes, { internalSecret: "" });
    await nodes.stop(3);
    const copy = new DiskImage(nodes.machine(3).disk);
    await nodes.start(3);
    endHold(nodes);
    await untilSettled(nodes);
    nodes.kill(3);
    copy.putBack(nodes.machine(3).disk);
    const internalSecret = (await storedSecret(nodes, 1)) ?? "";
    await expect(nodes.start(3, { changes: { internalSecret } })).rejects.toMatchObject({ code: "DATA_DIR_STALE" });
    const { cluster } = await nodes.start(3, { changes: { internalSecret, join } });
    await nodes.poll("it has stored the secret", async () => (await storedSecret(nodes, 3)) === internalSecret);
    await cluster.coordinator.confirmMeta();
    expect(await admits(nodes, 3, internalSecret)).toEqual(KEY_ONLY);
  }),
);

it("a copy from before a rotation names its problem, and is replaced with the current secret", () =>
  simulate(async (nodes) => {
    await nodes.form(3);
    const earlier = statusOf(nodes, 1)?.id;
    await nodes.stop(3);
    const copy = new DiskImage(nodes.machine(3).disk);
    await nodes.start(3);
    await nodes.node(1).cluster.rotateSecret();
    await untilSettled(nodes, earlier);
    nodes.kill(3);
    copy.putBack(nodes.machine(3).disk);
    const unknown = { internalSecret: "a-secret-that-the-cluster-never-had" };
    await expect(nodes.start(3, { changes: unknown })).rejects.toMatchObject({ code: "CONFIG_MISMATCH" });
    await expect(nodes.start(3)).rejects.toThrow("the other members refuse this node's secret");
    const internalSecret = (await storedSecret(nodes, 1)) ?? "";
    await expect(nodes.start(3, { changes: { internalSecret } })).rejects.toMatchObject({ code: "DATA_DIR_STALE" });
    await nodes.start(3, { changes: { internalSecret, join: { replace: true } } });
    await expectAllConnected(nodes);
    expect(await admits(nodes, 3, SECRET)).toEqual(REFUSED);
  }));

it("real nodes rotate their secret, which only their owner can read", async () => {
  const nodes = await RealNodes.form(3);
  const id = await nodes.node(2).cluster.rotateSecret();
  await eventually("all nodes use only the new secret", async () =>
    [1, 2, 3].every((node) => {
      const { secret } = nodes.node(node).cluster.localStatus();
      return secret?.id === id && secret.step === undefined;
    }),
  );
  for (const node of [1, 2, 3]) await writeCommand(nodes.node(node), GROUP, DELETION);
  if (hasFileModes()) expect(statSync(`${nodes.directory(1)}/${SECRET_FILE}`).mode & 0o777).toBe(0o600);
});
