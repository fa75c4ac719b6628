import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { RingtideError } from "@ringtide/common";
import { eventually, letTimePass } from "@ringtide/testkit/testing";
import { columnFromValues, DataType, encodeBlock, timesFromNumbers } from "@ringtide/tsfile";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { connect } from "../src/index.ts";
import { FakeNode } from "./fake-node.ts";

const CLIENT = join(import.meta.dirname, "../src/index.ts");
const ROWS = 20_000;

const header = { columns: [{ name: "root.sg.d1.s", type: "DOUBLE" }], hasTime: true, operation: "select" };
const times = Float64Array.from({ length: ROWS }, (_, i) => i);
const batch = encodeBlock({
  rows: ROWS,
  times: timesFromNumbers(times),
  columns: [columnFromValues(DataType.DOUBLE, Array.from(times, Math.sin))],
});

const node = new FakeNode();
beforeAll(() => node.start());
afterAll(() => node.stop());

/** A result of this many blocks. It ends with QUERY_CANCELLED when it is canceled. */
function answer(blocks: number): void {
  node.cancelled.length = 0;
  node.onExecute = async function* ({ statementId }, signal) {
    yield { header };
    for (let i = 0; i < blocks; i++) {
      if (node.cancelled.includes(statementId)) throw new RingtideError("QUERY_CANCELLED", "cancelled");
      yield { batch };
      await letTimePass(0);
      signal.throwIfAborted();
    }
    yield { done: { rows: ROWS * blocks, served: "leader" } };
  };
}

describe.each([1, 1000])("a program that leaves a result of %i blocks unread", (blocks) => {
  it.each(["await result.cancel();", ""])("ends once its session is closed, after: %j", async (leave) => {
    answer(blocks);
    const script = `
      import { connect } from ${JSON.stringify(CLIENT)};
      const session = await connect({ addresses: [${JSON.stringify(node.address)}] });
      const result = await session.execute("SELECT s FROM root.sg.d1");
      ${leave}
      await session.close();
    `;
    const program = spawn(process.execPath, ["--input-type=module", "-e", script], { stdio: "inherit" });
    onTestFinished(() => void program.kill("SIGKILL"));
    expect(await once(program, "exit")).toEqual([0, null]);
  });
});

it("canceling a result ends its call, although nobody reads the rest", async () => {
  let isGone = false;
  node.onExecute = async function* (_, signal) {
    signal.addEventListener("abort", () => {
      isGone = true;
    });
    yield { header };
    for (;;) yield { batch };
  };
  const session = await connect({ addresses: [node.address] });
  await (await session.execute("SELECT s FROM root.sg.d1")).cancel();
  await expect.poll(() => isGone).toBe(true);
  await session.close();
});

it("a reader of a canceled result gets QUERY_CANCELLED, even when the whole result had arrived", async () => {
  let isSent = false;
  node.onExecute = async function* () {
    yield* [{ header }, { batch }, { batch }, { batch }, { done: { rows: 3 * ROWS } }];
    isSent = true;
  };
  const session = await connect({ addresses: [node.address] });
  const result = await session.execute("SELECT s FROM root.sg.d1");
  await eventually("the node has sent the whole result", () => isSent);
  // A second result of the same size follows the first one on the connection.
  await (await session.execute("SELECT s FROM root.sg.d1")).toArray();
  await result.cancel();
  await expect(result.toArray()).rejects.toMatchObject({ code: "QUERY_CANCELLED" });
  await session.close();
});
