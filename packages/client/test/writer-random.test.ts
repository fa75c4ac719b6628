import { type MessageStream, RingtideError, sleep } from "@ringtide/common";
import { amount } from "@ringtide/testkit/testing";
import fc from "fast-check";
import { expect, it } from "vitest";
import { connect, type RowValue, type WriteFailure } from "../src/index.ts";
import { StoringNode } from "./storing-node.ts";
import { type VirtualPorts, virtualPorts } from "./virtual-time.ts";

const RUNS = { numRuns: amount(50, 1000) };

const NAMES = ["a", "b", "c"] as const;
const TYPES = ["BOOLEAN", "INT32", "INT64", "FLOAT", "DOUBLE", "TEXT"] as const;
const VALUE: fc.Arbitrary<RowValue> = fc.oneof(
  { weight: 5, arbitrary: fc.integer({ min: -100, max: 100 }) },
  { weight: 1, arbitrary: fc.constantFrom(0.5, 1e300, 5n, 2n ** 62n + 1n, true, "text", null, undefined) },
);
const ROW = fc.record({
  device: fc.constantFrom("root.a.d1", "root.a.d2", "root.a.d3"),
  values: fc.dictionary(fc.constantFrom(...NAMES), VALUE, { maxKeys: 3, noNullPrototype: true }),
  /** What the program does after writing the row. */
  next: fc.constantFrom("goes on", "goes on", "goes on", "waits", "flushes"),
});
/** What happens to each request, in order. */
const FATE = fc.constantFrom("answered", "answered", "late", "answer lost", "lost", "no leader");
const EXISTING = fc.dictionary(fc.constantFrom("root.a.d1.a", "root.a.d2.b"), fc.constantFrom(...TYPES));

function unreliable(
  { net, clock }: VirtualPorts,
  fates: readonly string[],
  types: Readonly<Record<string, string>>,
): StoringNode {
  const node = new StoringNode(net);
  for (const [path, type] of Object.entries(types)) node.types.set(path, type);
  let next = 0;
  node.onInsert = (request, stream) => {
    const fate = fates[next++ % fates.length];
    if (fate === "lost") return broken(stream);
    if (fate === "no leader") return { sequence: request.sequence, error: { code: "NO_LEADER", message: "" } };
    const answer = node.take(request);
    if (fate === "answer lost") return broken(stream);
    if (fate !== "late") return answer;
    void sleep(clock, 3).then(() => stream.write(node.answer(answer)));
    return undefined;
  };
  return node;
}

function broken(stream: MessageStream): undefined {
  stream.close(new RingtideError("NET_CLOSED", "the test broke the stream"));
}

it("each row is written once, complete and unchanged, or is reported and not written at all", async () => {
  const ports = virtualPorts();
  const fates = fc.array(FATE, { minLength: 1, maxLength: 6 }).map((some) => [...some, "answered"]);
  await fc.assert(
    fc.asyncProperty(fc.array(ROW, { maxLength: 60 }), fates, EXISTING, async (rows, lot, types) => {
      const node = await unreliable(ports, lot, types).start();
      const session = await connect({ ...ports, addresses: [node.address] });
      const failures: WriteFailure[] = [];
      const writer = session.writer({
        flushRows: 7,
        flushIntervalMs: 2,
        onFailure: (failure) => failures.push(failure),
      });
      try {
        for (const [time, { device, values, next }] of rows.entries()) {
          await writer.write(device, time, values);
          if (next === "waits") await sleep(ports.clock, 1);
          if (next === "flushes") await writer.flush();
        }
        await writer.close();
        const failed = new Set(failures.flatMap((failure) => failure.rows.map(({ time }) => time)));
        expect(failures.filter(({ outcome }) => outcome === "unknown")).toEqual([]);
        const expected = rows.flatMap(({ device, values }, time) =>
          Object.entries(values)
            .filter(([, value]) => value !== null && value !== undefined && !failed.has(time))
            .map(([name, value]) => [`${device}.${name} ${time}`, String(value)]),
        );
        expect([...node.points].map(([point, value]) => [point, String(value)]).sort()).toEqual(expected.sort());
        expect(Math.max(1, ...node.writes.values())).toBe(1);
        const count = rows.filter(({ values }) =>
          Object.values(values).some((value) => value !== null && value !== undefined),
        );
        expect(writer.counts).toEqual({
          acknowledged: count.length - failed.size,
          failed: failed.size,
          unknown: 0,
          pending: 0,
        });
      } finally {
        await session.close();
        await node.stop();
      }
    }),
    RUNS,
  );
});
