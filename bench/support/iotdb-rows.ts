import { connect } from "@ringtide/client";
import { IotdbClient } from "../../test/support/iotdb-client.ts";
import { countPoints } from "./count.ts";
import type { PutTarget } from "./puts.ts";
import type { Target } from "./target.ts";
import { SERIES_NAMES } from "./workload.ts";

const SUCCESS = 200;
const DOUBLE = 4;

const VALUES = SERIES_NAMES.map((_, i) => 20.5 + i / 100);
const RECORD = Buffer.alloc(9 * VALUES.length, DOUBLE);
for (const [i, value] of VALUES.entries()) RECORD.writeDoubleBE(value, 9 * i + 1);

/** The ways in which an IoTDB client writes a row. Each returns the status code. */
const CALLS = {
  statement: async (client: IotdbClient, device: string, time: number) =>
    (await client.execute(`INSERT INTO ${device}(time, ${SERIES_NAMES}) VALUES (${time}, ${VALUES})`)).status.code,
  record: async (client: IotdbClient, device: string, time: number) => {
    const request = { device, measurements: SERIES_NAMES, values: RECORD, time: BigInt(time) };
    return (await client.call("insertRecord", { request })).code;
  },
};

/** Like RowClients, but for the IoTDB port. Each client has its own connection to one fixed node. */
export async function iotdbRows(
  { nodes, addresses }: Pick<Target, "nodes" | "addresses">,
  call: keyof typeof CALLS,
  count: number,
): Promise<PutTarget & { close(): Promise<void> }> {
  const group = `root.${call}_${count}`;
  const open = async (i: number) => {
    const client = await IotdbClient.connect(nodes[i % nodes.length]?.iotdb ?? "", "V_0_13");
    return { client, device: `${group}.c${i}` };
  };
  const free = await Promise.all(Array.from({ length: count }, (_, i) => open(i)));
  const session = await connect({ addresses });
  let time = 0;
  let counted = 0;
  return {
    pids: nodes.map(({ pid }) => pid),
    async put() {
      const writer = free.pop();
      if (writer === undefined) throw new Error("more writes in flight than clients");
      const code = await CALLS[call](writer.client, writer.device, time++);
      if (code !== SUCCESS) throw new Error(`${call} failed with status ${code}`);
      free.push(writer);
    },
    async putsSince() {
      const before = counted;
      counted = (await countPoints(session, group)) / VALUES.length;
      return counted - before;
    },
    async close() {
      for (const { client } of free) client.close();
      await session.close();
    },
  };
}
