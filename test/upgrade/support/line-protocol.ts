import { operate, type ProtocolsReport, parseAddress } from "@ringtide/client";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { connectPinned } from "../../robustness/support/pinned-session.ts";

/** Enough devices for every group to own some, so that released nodes lead some of the writes. */
const HOSTS = Array.from({ length: 24 }, (_, i) => `web${i}`);
/** A device with many rows is sent as blocks, and the others as plain rows. */
const BUSY_ROWS = 200;

/** Sends a batch as Telegraf does, which repeats it after a 503. */
async function write(node: NodeProcess, lines: readonly string[]): Promise<void> {
  const send = async () => {
    const body = lines.join("\n");
    const response = await fetch(`http://${node.http}/write?db=lines&precision=ms`, { method: "POST", body });
    return `${response.status} ${await response.text()}`;
  };
  await expect.poll(send).not.toMatch(/^503 /);
  expect(await send()).toBe("204 ");
}

/** Writes through an upgraded node, and reads the rows at every node. */
export async function linesAreWritten(
  upgraded: NodeProcess,
  { nodes, hasSensors }: { readonly nodes: readonly NodeProcess[]; readonly hasSensors: boolean },
): Promise<void> {
  await write(upgraded, [
    ...HOSTS.map((host) => `cpu,host=${host} idle=0.5 1`),
    ...Array.from({ length: BUSY_ROWS }, (_, i) => `disk,path=/var/lib used=${i}i ${i}`),
  ]);
  // The series exist now, and these integers are widened to their type.
  await write(
    upgraded,
    HOSTS.map((host) => `cpu,host=${host} idle=2i 2`),
  );
  for (const { rpc } of nodes) {
    const session = await connectPinned(rpc, HANG_LIMIT_MS);
    try {
      const valuesOf = async (sql: string) =>
        (await (await session.execute(sql, { consistency: "strong" })).toArray()).flatMap(({ values }) => values);
      expect(await valuesOf("SELECT sum(idle) FROM root.lines.cpu.*"), rpc).toEqual(HOSTS.map(() => 2.5));
      expect((await valuesOf("SELECT count(used) FROM root.lines.disk.*")).map(Number), rpc).toEqual([BUSY_ROWS]);
    } finally {
      await session.close();
    }
  }
  const { protocols } = await operate<ProtocolsReport>(parseAddress(upgraded.rpc), { do: "protocols" });
  expect(protocols.map(({ protocol }) => protocol)).toEqual(hasSensors ? ["line", "mqtt"] : ["line"]);
}
