import * as today from "@ringtide/client";
import { expect, it } from "vitest";
import { caughtUp } from "../support/cluster.ts";
import { rowsWithRetries } from "./support/load.ts";
import { releasedNodes } from "./support/released-nodes.ts";

/** More than 16,384 series in one group, so that current nodes can send each device and measurement only once. */
const DEVICES = Array.from({ length: 170 }, (_, at) => `root.wide.d${100 + at}`);
const COLUMNS = [
  ...Array.from({ length: 98 }, (_, at) => ({ name: `s${100 + at}`, type: "DOUBLE" as const, values: [at + 0.5] })),
  { name: "t", type: "TEXT" as const, values: ["é"] },
  { name: "u", type: "INT64" as const, values: [2n ** 62n + 1n] },
];
const ROWS = DEVICES.flatMap((device, time) =>
  COLUMNS.map(({ name, type, values }) => `${time} ${device}.${name} ${values[0]} ${type}`),
).join("\n");

it("both client libraries get a large SELECT LAST from every node while version 7e4ced9c is upgraded", async () => {
  const { programs, nodes } = await releasedNodes("7e4ced9c");
  await Promise.all(nodes.map((node) => node.startAs("released")));
  const addresses = nodes.map(({ rpc }) => rpc);
  const released = await programs.client();
  const writer = await released.connect({ addresses });
  await writer.insert(
    DEVICES.map((device, time) => released.tabletFromArrays({ device, times: [time], columns: COLUMNS })),
  );
  await writer.close();
  const askEverywhere = async () => {
    for (const client of [released, today])
      for (const address of addresses) {
        const session = await client.connect({ addresses: [address] });
        const rows = await rowsWithRetries(session, "SELECT LAST * FROM root.wide.*");
        await session.close();
        expect(rows.map(({ time, values }) => [time, ...values].join(" ")).join("\n")).toBe(ROWS);
      }
  };

  for (const node of nodes) {
    await askEverywhere();
    await node.stop();
    await node.startAs("today");
    await caughtUp(addresses);
  }
  // This report needs cluster version 4.
  for (const { http } of nodes) {
    const usage = () => fetch(`http://${http}/console/usage`, { headers: { "ringtide-console": "1" } });
    await expect.poll(async () => (await usage()).json()).not.toHaveProperty("error");
  }
  await askEverywhere();
});
