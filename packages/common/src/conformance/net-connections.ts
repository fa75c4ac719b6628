import { expect, it } from "vitest";
import { hasCode } from "../errors.ts";
import { type Connection, type ServiceHandlers, sleep } from "../ports/index.ts";
import { deferred } from "../time.ts";
import { bytesOf, dial, echo, listen, type NetFixture, serve, TIMEOUT, textOf } from "./net-support.ts";
import { DAY_MS, eventuallyOn, expectCode } from "./support.ts";

export function connections(given: () => NetFixture): void {
  it("refuses to listen on a port in use", async () => {
    const listener = await listen(given(), echo);
    await expectCode(listen(given(), echo, {}, listener.address.port), "ADDRESS_IN_USE");
  });

  it("fails with NET_UNREACHABLE when nobody listens", async () => {
    const listener = await listen(given(), echo);
    await listener.close(0);
    const connection = dial(given(), listener.address.port);
    await expectCode(connection.unary("Echo", bytesOf("x"), TIMEOUT), "NET_UNREACHABLE");
  });

  it("fails a running call when the server goes away", async () => {
    const { handlers, begun } = heldCall();
    const { listener, connection } = await serve(given(), handlers);
    const call = connection.unary("Slow", bytesOf("x"), TIMEOUT);
    // Handle the rejection before the server closes.
    const failure = expectCode(call, "NET_CLOSED", "NET_UNREACHABLE");
    await begun;
    await listener.close(0);
    await failure;
  });

  it("lets running calls finish within the grace of a close", async () => {
    const { handlers, begun, answer } = heldCall();
    const { listener, connection } = await serve(given(), handlers);
    const call = connection.unary("Slow", bytesOf("done"), TIMEOUT);
    await begun;
    const closed = listener.close(DAY_MS);
    await sleep(given().clock, 100);
    answer();
    expect(textOf(await call)).toBe("done");
    await closed;
  });

  it("connects again by itself when the server is back", async () => {
    const { listener, connection } = await serve(given(), echo);
    await connection.unary("Echo", bytesOf("x"), TIMEOUT);
    await listener.close(0);
    await expectCode(connection.unary("Echo", bytesOf("x"), TIMEOUT), "NET_CLOSED", "NET_UNREACHABLE");
    await listen(given(), echo, {}, listener.address.port);
    await eventuallyOn(given().clock, "the server answers again", () => answers(connection));
  });

  it("fails the calls of a closed connection", async () => {
    const { connection } = await serve(given(), echo);
    await connection.unary("Echo", bytesOf("x"), TIMEOUT);
    connection.close();
    await expectCode(connection.unary("Echo", bytesOf("x"), TIMEOUT), "NET_CLOSED", "NET_UNREACHABLE");
  });

  it("keeps to the limit of connections", async () => {
    const listener = await listen(given(), echo, { maxConnections: 2 });
    const first = dial(given(), listener.address.port);
    const second = dial(given(), listener.address.port);
    for (const connection of [first, second]) await connection.unary("Echo", bytesOf("x"), TIMEOUT);
    const third = dial(given(), listener.address.port);
    const call = third.unary("Echo", bytesOf("x"), TIMEOUT);
    await expectCode(call, "TOO_MANY_CONNECTIONS", "NET_CLOSED", "NET_UNREACHABLE");
    expect(textOf(await first.unary("Echo", bytesOf("on"), TIMEOUT))).toBe("on");
    second.close();
    await eventuallyOn(given().clock, "the third connection is accepted", () => answers(third));
  });

  it("knows which host names resolve", async () => {
    expect(await given().net.resolves(given().host)).toBe(true);
    // DNS allows 63 characters in a label, so the system rejects this name without waiting for a name server.
    expect(await given().net.resolves(`${"x".repeat(64)}.invalid`)).toBe(false);
  });
}

/** A method `Slow` that answers only after `answer` is called. `begun` resolves when a call has reached it. */
function heldCall(): { handlers: ServiceHandlers; begun: Promise<void>; answer: () => void } {
  const [begun, answered] = [deferred<void>(), deferred<void>()];
  const Slow = async (request: Uint8Array) => {
    begun.resolve();
    await answered.promise;
    return request;
  };
  return { handlers: { unary: { Slow } }, begun: begun.promise, answer: answered.resolve };
}

/** False while the connection is down or refused. */
async function answers(connection: Connection): Promise<boolean> {
  try {
    await connection.unary("Echo", bytesOf("x"), TIMEOUT);
    return true;
  } catch (error) {
    if (hasCode(error, "NET_CLOSED", "NET_UNREACHABLE", "TOO_MANY_CONNECTIONS")) return false;
    throw error;
  }
}
