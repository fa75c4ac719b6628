import { expect, it } from "vitest";
import type { Connection, PeerKey, PeerKeys, ServiceHandlers } from "../ports/index.ts";
import { deferred } from "../time.ts";
import { bytesOf, dial, listen, type NetFixture, TIMEOUT, textOf } from "./net-support.ts";
import { expectCode, pattern } from "./support.ts";

type KeyState = Omit<PeerKeys, "onChange">;

/** Keys that a test sets directly. */
export class TestKeys implements PeerKeys {
  calling: PeerKey | undefined;
  accepted: readonly PeerKey[];
  acceptsOldProtocol = false;
  readonly listeners = new Set<() => void>();

  constructor(...accepted: readonly PeerKey[]) {
    this.calling = accepted[0];
    this.accepted = accepted;
  }

  set(change: Partial<KeyState>): this {
    Object.assign(this, change);
    for (const listener of this.listeners) listener();
    return this;
  }

  onChange(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }
}

export function testKey(number: number): PeerKey {
  return { id: `key${number}`, bytes: pattern(32, number), isLocalOnly: false };
}

const FIRST = testKey(1);
const SECOND = testKey(2);

const handlers: ServiceHandlers = {
  unary: { Key: async (_, caller) => bytesOf(caller.keyId ?? "none") },
  duplex: { Echo: (stream) => stream.onMessage((message) => stream.write(message)) },
};

async function provedKey(connection: Connection): Promise<string> {
  return textOf(await connection.unary("Key", bytesOf(""), TIMEOUT));
}

/** Opens a stream, and waits until it has carried a message. */
async function runningStream(connection: Connection): Promise<{ readonly ended: Promise<Error | undefined> }> {
  const stream = connection.duplex("Echo");
  const echoed = deferred<Uint8Array>();
  const ended = deferred<Error | undefined>();
  stream.onMessage(echoed.resolve);
  stream.onClose(ended.resolve);
  stream.write(bytesOf("x"));
  await echoed.promise;
  return { ended: ended.promise };
}

export function peerKeys(given: () => NetFixture): void {
  const connect: Connect = async (served, calling, more = {}) => {
    const listener = await listen(given(), { ...handlers, ...more }, { keys: served });
    return dial(given(), listener.address.port, {}, calling);
  };
  handshakes(connect);
  changes(connect);
}

type Connect = (served?: PeerKeys, calling?: PeerKeys, more?: ServiceHandlers) => Promise<Connection>;

function handshakes(connect: Connect): void {
  it("tells the handler which key the caller has proved", async () => {
    expect(await provedKey(await connect(new TestKeys(FIRST, SECOND), new TestKeys(SECOND)))).toBe(SECOND.id);
  });

  it("accepts a local key from its own machine", async () => {
    const keys = new TestKeys({ ...FIRST, isLocalOnly: true });
    expect(await provedKey(await connect(keys, keys))).toBe(FIRST.id);
  });

  it.each([
    ["another key", SECOND],
    ["only the id of the key", { ...SECOND, id: FIRST.id }],
  ])("refuses a caller with %s, which does not fall back to the old protocol", async (_, key) => {
    const connection = await connect(new TestKeys(FIRST).set({ acceptsOldProtocol: true }), new TestKeys(key));
    await expect(provedKey(connection)).rejects.toMatchObject({
      code: "NET_UNREACHABLE",
      details: { keyProblem: "refused" },
    });
  });

  it("makes no call to a port without keys", async () => {
    await expect(provedKey(await connect(undefined, new TestKeys(FIRST)))).rejects.toMatchObject({
      code: "NET_UNREACHABLE",
      details: { keyProblem: "unsupported" },
    });
  });

  it("refuses the old protocol", async () => {
    await expectCode(provedKey(await connect(new TestKeys(FIRST))), "UNAUTHENTICATED");
  });
}

function changes(connect: Connect): void {
  it("serves the old protocol until it ends, and then closes its streams", async () => {
    const served = new TestKeys(FIRST).set({ acceptsOldProtocol: true });
    const connection = await connect(served);
    expect(await provedKey(connection)).toBe("none");
    const { ended } = await runningStream(connection);
    served.set({ acceptsOldProtocol: false });
    expect(await ended).toMatchObject({ code: "NET_CLOSED" });
    await expectCode(provedKey(connection), "UNAUTHENTICATED");
  });

  it("makes new calls with the new key, and lets running calls finish", async () => {
    const calling = new TestKeys(FIRST, SECOND);
    const begun = deferred<void>();
    const answer = deferred<Uint8Array>();
    const Slow = (): Promise<Uint8Array> => {
      begun.resolve();
      return answer.promise;
    };
    const connection = await connect(new TestKeys(FIRST, SECOND), calling, { unary: { ...handlers.unary, Slow } });
    const running = connection.unary("Slow", bytesOf(""), TIMEOUT);
    await begun.promise;
    calling.set({ calling: SECOND });
    expect(await provedKey(connection)).toBe(SECOND.id);
    answer.resolve(bytesOf("done"));
    expect(textOf(await running)).toBe("done");
  });

  it("closes the connections of a retired key, and refuses new ones", async () => {
    const served = new TestKeys(FIRST, SECOND);
    const connection = await connect(served, new TestKeys(FIRST));
    expect(await provedKey(connection)).toBe(FIRST.id);
    const { ended } = await runningStream(connection);
    served.set({ calling: SECOND, accepted: [SECOND] });
    await expectCode(provedKey(connection), "NET_CLOSED", "NET_UNREACHABLE");
    expect(await ended).toMatchObject({ code: "NET_CLOSED" });
    await expect(provedKey(connection)).rejects.toMatchObject({ details: { keyProblem: "refused" } });
  });

  it("leaves a peer that still has a key which the caller has retired", async () => {
    const calling = new TestKeys(FIRST);
    const { ended } = await runningStream(await connect(new TestKeys(FIRST), calling));
    calling.set({ calling: SECOND, accepted: [SECOND] });
    expect(await ended).toMatchObject({ code: "NET_CLOSED" });
    await expect.poll(() => calling.listeners.size).toBe(0);
  });
}
