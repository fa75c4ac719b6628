import { encodeCommand } from "@ringtide/engine";
import { expect, it } from "vitest";
import { GROUP } from "../support/nodes.ts";
import { simulate } from "../support/virtual-nodes.ts";

const ENTRY_BYTES = 4096;
const VALUE_BYTES = 2000;

it("accepts as many simultaneous writes as may wait to be applied, and refuses the others", () =>
  simulate(async (nodes) => {
    await nodes.form(1, { maxEntryBytes: ENTRY_BYTES });
    await nodes.untilNode1Leads();
    const { cluster } = nodes.node(1);
    const write = (time: number) => {
      const values = [{ kind: "text", value: "x".repeat(VALUE_BYTES) }] as const;
      const row = { device: "root.a.d", time: BigInt(time), measurements: ["s"], values };
      const payload = encodeCommand(undefined, { kind: "insertRows", rows: [row] });
      return cluster.coordinator.write(GROUP, undefined, () => payload);
    };
    // Without this, all other writes would wait until the first one has created the series.
    await write(0);
    const results = await Promise.allSettled(Array.from({ length: 50 }, (_, time) => write(time)));
    const refusals = results.flatMap((result) => (result.status === "rejected" ? [result.reason.code] : []));
    expect(new Set(refusals)).toEqual(new Set(["OVERLOADED"]));
    // The limit is four entries of the largest size.
    expect(results.length - refusals.length).toBe(Math.floor((4 * ENTRY_BYTES) / VALUE_BYTES) - 1);
    await write(50);
  }));
