import { type ClusterOptions, type NodeAddresses, SECRET_FILE } from "@ringtide/cluster";
import { utf8Bytes } from "@ringtide/common";
import { DiskImage } from "@ringtide/testkit";
import { expect, it } from "vitest";
import { SECRET } from "../support/nodes.ts";
import { admits, HELD, secretPath, statusOf, storedSecret, untilSettled } from "../support/secrets.ts";
import { addressesOf, simulate, type VirtualNodes } from "../support/virtual-nodes.ts";

const NONE = { internalSecret: "" };
const OTHER = "another-secret-of-32-characters!";
const JOIN = { join: { replace: false } };
const REFUSED = { key: false, old: false };
const KEY_ONLY = { key: true, old: false };

function refusal(code: string, text: string): object {
  return { code, message: expect.stringContaining(text) };
}

/** Starts several nodes on machine 1, each with its own ports. */
function onOneMachine(nodes: VirtualNodes, host: string) {
  const at = (id: number): NodeAddresses => ({ host, metaPort: 998 + 2 * id, dataPort: 1998 + 2 * id, clientPort: id });
  const machine = nodes.machine(1);
  machine.kill();
  const process = machine.start();
  return async (id: number, seeds: readonly number[], changes: Partial<ClusterOptions> = {}): Promise<void> => {
    const place = { addresses: at(id), bindHost: host, seeds: seeds.map(at), replicas: 1 };
    nodes.running.set(id, await nodes.startIn(process, id, { changes: { ...NONE, ...place, ...changes } }));
  };
}

it("nodes on loopback form and join without a secret", () =>
  simulate(async (nodes) => {
    const start = onOneMachine(nodes, "localhost");
    await Promise.all([start(1, [1, 2]), start(2, [1, 2])]);
    await start(3, [1], JOIN);
    await nodes.pass(5000);
    for (const id of [1, 2, 3]) expect(statusOf(nodes, id)).toMatchObject({ isOpen: false, isEmpty: true });
  }));

it("a loopback cluster refuses other machines when it restarts with a real address, and gets a secret", () =>
  simulate(async (nodes) => {
    let start = onOneMachine(nodes, "localhost");
    await Promise.all([start(1, [1, 2]), start(2, [1, 2])]);
    const empty = statusOf(nodes, 1)?.id;
    await nodes.stop(1, 2);
    start = onOneMachine(nodes, "n1");
    await start(1, [1, 2]);
    expect(await admits(nodes, 1, "")).toEqual(REFUSED);
    await start(2, [1, 2]);
    await untilSettled(nodes, empty);
    expect(await admits(nodes, 1, (await storedSecret(nodes, 1)) ?? "")).toEqual(KEY_ONLY);
    expect(statusOf(nodes, 2)).toMatchObject({ isEmpty: false, isWeak: false });
  }));

it("a loopback cluster takes a secret that is configured later", () =>
  simulate(async (nodes) => {
    await onOneMachine(nodes, "localhost")(1, [1]);
    const empty = statusOf(nodes, 1)?.id;
    await nodes.stop(1);
    await expect(onOneMachine(nodes, "n1")(1, [1], { internalSecret: "short" })).rejects.toThrow("fewer than 32");
    await onOneMachine(nodes, "n1")(1, [1], { internalSecret: OTHER });
    await untilSettled(nodes, empty);
    expect(await storedSecret(nodes, 1)).toBe(OTHER);
  }));

it("a member of a loopback cluster needs a secret once its seeds are on other machines", () =>
  simulate(async (nodes) => {
    const start = onOneMachine(nodes, "localhost");
    await Promise.all([start(1, [1, 2]), start(2, [1, 2])]);
    await nodes.stop(1, 2);
    await expect(nodes.start(1, { changes: NONE })).rejects.toMatchObject(
      refusal("CONFIG_CONFLICT", "began on loopback"),
    );
    await nodes.start(1);
    expect(await storedSecret(nodes, 1)).toBe(SECRET);
    expect(await admits(nodes, 1, "")).toEqual(REFUSED);
  }));

it("a member that leaves the machine of a loopback cluster while that waits for it is not locked out", () =>
  simulate(async (nodes) => {
    let start = onOneMachine(nodes, "localhost");
    await Promise.all([1, 2, 3].map((id) => start(id, [1, 2, 3])));
    await nodes.pass(5000);
    const empty = statusOf(nodes, 1)?.id;
    await nodes.stop(1, 2, 3);
    new DiskImage(nodes.machine(1).disk).putBack(nodes.machine(3).disk);
    start = onOneMachine(nodes, "n1");
    await Promise.all([1, 2].map((id) => start(id, [1, 2])));
    await nodes.until("both have a new secret", () => [1, 2].every((id) => statusOf(nodes, id)?.step !== undefined));
    const places = [1, 2].map((id) => nodes.node(id).cluster.members.find((member) => member.id === id)?.addresses);
    const changes = {
      internalSecret: OTHER,
      seeds: [...places.flatMap((at) => at ?? []), addressesOf(3)],
      replicas: 1,
    };
    await nodes.stop(1, 2);
    start = onOneMachine(nodes, "n1");
    await Promise.all([start(1, [], changes), start(2, [], changes), nodes.start(3, { changes })]);
    await untilSettled(nodes, empty);
    expect(await storedSecret(nodes, 3)).toBe(OTHER);
  }));

it("a single node that others can reach generates a secret, which a joining node needs", () =>
  simulate(async (nodes) => {
    await nodes.form(1, NONE);
    const internalSecret = (await storedSecret(nodes, 1)) ?? "";
    expect(internalSecret).toMatch(/^[0-9a-f]{64}$/);
    expect(await admits(nodes, 1, "")).toEqual(REFUSED);
    const beforeMs = nodes.world.nowMs;
    await expect(nodes.start(2, { changes: JOIN })).rejects.toMatchObject(
      refusal("UNAUTHENTICATED", "this node has none"),
    );
    for (const hold of [{}, HELD])
      await expect(nodes.start(2, { changes: { ...JOIN, ...hold, internalSecret: OTHER } })).rejects.toMatchObject(
        refusal("UNAUTHENTICATED", "has another secret"),
      );
    expect(nodes.world.nowMs - beforeMs).toBeLessThan(2000);
    expect(nodes.node(1).cluster.members).toHaveLength(1);
    await nodes.start(2, { changes: { ...JOIN, internalSecret } });
    await nodes.stop(2);
    await nodes.start(2);
    expect(await admits(nodes, 2, internalSecret)).toEqual(KEY_ONLY);
    expect(JSON.stringify(nodes.world.logs.lines)).not.toContain(internalSecret);
  }));

it.each([
  ["none", NONE, "CONFIG_CONFLICT", "need a common secret"],
  ["none and a hold", { ...NONE, ...HELD }, "CONFIG_CONFLICT", "needs a secret"],
  ["a short one", { internalSecret: "x".repeat(31) }, "CONFIG_INVALID_VALUE", "fewer than 32"],
  ["the placeholder", { internalSecret: "PUT-YOUR-OWN-HERE" }, "CONFIG_INVALID_VALUE", "placeholder"],
  ["a missing file", { ...NONE, internalSecretFile: "/none" }, "CONFIG_INVALID_VALUE", "cannot be read"],
])("several seeds need a secret, and refuse %s", (_, changes, code, text) =>
  simulate(async (nodes) => {
    await expect(nodes.start(1, { changes })).rejects.toMatchObject(refusal(code, text));
  }),
);

it("a seed with another secret says so, and forms the cluster once it is corrected", () =>
  simulate(async (nodes) => {
    const changes = { seeds: [1, 2].map(addressesOf), replicas: 2 };
    const first = nodes.start(1, { changes });
    await nodes.pass(100);
    await expect(nodes.start(2, { changes: { ...changes, internalSecret: OTHER } })).rejects.toMatchObject(
      refusal("UNAUTHENTICATED", "seed n1:1000:2000:3000 does not accept"),
    );
    await Promise.all([first, nodes.start(2, { changes })]);
  }));

it("reads the secret from a file, and refuses another one later", () =>
  simulate(async (nodes) => {
    await nodes
      .machine(1)
      .start()
      .disk.replaceFile("/secret", utf8Bytes(`${OTHER}\n`));
    await nodes.form(1, NONE, () => ({ changes: { internalSecretFile: "/secret" } }));
    expect(await storedSecret(nodes, 1)).toBe(OTHER);
    await nodes.stop(1);
    await expect(nodes.start(1, { changes: { internalSecret: SECRET } })).rejects.toMatchObject(
      refusal("CONFIG_MISMATCH", "nor an earlier one"),
    );
  }));

it("a joining node with a secret names a seed without keys, and does not send it the secret", () =>
  simulate(async (nodes) => {
    const headers: (string | undefined)[] = [];
    await nodes.form(1, HELD, () => ({
      net: (net) => ({
        resolves: (host) => net.resolves(host),
        connect: (address, options) => net.connect(address, options),
        listen: (address, options) =>
          net.listen(address, {
            ...options,
            keys: undefined,
            authorize: ({ metadata }) => void headers.push(metadata["ringtide-secret"]),
          }),
      }),
    }));
    await expect(nodes.start(2, { changes: { ...JOIN, heldVersion: undefined } })).rejects.toMatchObject(
      refusal("UNSUPPORTED", "set hold_upgrade_at=0.6.0"),
    );
    expect(headers).toEqual([]);
    await nodes.start(2, { changes: JOIN });
    expect(statusOf(nodes, 2)).toMatchObject({ isOpen: true });
  }));

it.each(["deleted", "damaged"])("a %s secret file does not reopen a node", (how) =>
  simulate(async (nodes) => {
    await nodes.form(3);
    const first = statusOf(nodes, 1)?.id;
    await nodes.node(1).cluster.rotateSecret();
    await untilSettled(nodes, first);
    const internalSecret = (await storedSecret(nodes, 1)) ?? "";
    await nodes.stop(3);
    const { disk } = nodes.machine(3).process ?? nodes.machine(3).start();
    if (how === "deleted") await disk.unlink(secretPath(nodes, 3));
    else await disk.replaceFile(secretPath(nodes, 3), utf8Bytes(`x${internalSecret}`));
    await expect(nodes.start(3, { changes: NONE })).rejects.toMatchObject(refusal("CONFIG_CONFLICT", SECRET_FILE));
    await expect(nodes.start(3)).rejects.toMatchObject(refusal("UNAUTHENTICATED", "has lost its secret file"));
    await nodes.start(3, { changes: { internalSecret } });
    expect(await admits(nodes, 3, internalSecret)).toEqual(KEY_ONLY);
    await nodes.pass(2000);
    await nodes.stop(3);
    await nodes.start(3);
    expect(await storedSecret(nodes, 3)).toBe(internalSecret);
    expect(JSON.stringify(nodes.world.logs.lines)).not.toContain(internalSecret.slice(0, 8));
  }),
);

it.each([1, 3])("%i nodes that have all lost their secret files stay closed", (count) =>
  simulate(async (nodes) => {
    await nodes.form(count);
    const ids = [...nodes.running.keys()];
    for (const id of ids) await nodes.machine(id).process?.disk.unlink(secretPath(nodes, id));
    await nodes.stop(...ids);
    await Promise.all(ids.map((id) => nodes.start(id, { changes: count === 1 ? NONE : {} })));
    await nodes.pass(5000);
    for (const id of ids) {
      expect(await admits(nodes, id, "")).toEqual(REFUSED);
      expect(await admits(nodes, id, (await storedSecret(nodes, id)) ?? "")).toEqual(KEY_ONLY);
    }
  }),
);
