import type { ClusterNode, ClusterOptions, Served } from "@ringtide/cluster";
import { type Clock, Deadline, encodedMessage } from "@ringtide/common";
import { lastOfDevice } from "../../../../test/support/device-reads.ts";
import { GROUP, writeCommand } from "./nodes.ts";

const DEVICE = "root.a.d";

/** The query fragment of these tests. Returns the last value of the only series, or nothing. */
export const readLast: ClusterOptions["runFragment"] = async function* (_fragment, reader) {
  const isThere = reader.schema.find(DEVICE, "s") !== undefined;
  const [point] = isThere ? await lastOfDevice(reader, DEVICE, ["s"]) : [];
  yield new TextEncoder().encode(point === undefined ? "" : String(point.value));
};

/** Writes a row with value = time through this node. */
export async function write(node: ClusterNode, time: number, group = GROUP): Promise<void> {
  const values = [{ kind: "integer", value: BigInt(time) }] as const;
  await writeCommand(node, group, {
    kind: "insertRows",
    rows: [{ device: DEVICE, time: BigInt(time), measurements: ["s"], values }],
  });
}

/** Reads through this node, and returns the result and where it was served. */
export async function read(
  clock: Clock,
  node: ClusterNode,
  consistency: "strong" | "mid" | "weak",
  timeoutMs = 10_000,
  group = GROUP,
): Promise<{ readonly value: string; readonly served: Served | undefined }> {
  let served: Served | undefined;
  let value = "";
  const messages = node.cluster.coordinator.reader.read(group, new Uint8Array([1]), {
    consistency,
    deadline: new Deadline(clock, timeoutMs),
    signal: new AbortController().signal,
    epoch: 0,
    onServed: (place) => {
      served = place;
    },
  });
  for await (const message of messages) value += new TextDecoder().decode(encodedMessage(message));
  return { value, served };
}
