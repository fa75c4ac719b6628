import { readFileSync } from "node:fs";
import { connect } from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import type { NodeProcess } from "../robustness/support/node-process.ts";
import { caughtUp } from "../support/cluster.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import { PREVIOUS } from "./support/releases.ts";

const FILLER = Buffer.alloc(1000, 0xa5);
const MAX_ROWS = 1000;

const endsWithFiller = ({ dataDirectory }: NodeProcess) =>
  readFileSync(`${dataDirectory}/log/segment-0000000001.log`).subarray(-FILLER.length).equals(FILLER);

it(`${PREVIOUS.number} starts on the log of a current node that was killed`, async () => {
  const { nodes } = await releasedNodes(PREVIOUS.commit);
  const [tried, other] = nodes as [NodeProcess, NodeProcess];
  const addresses = nodes.map(({ rpc }) => rpc);
  await Promise.all(nodes.map((node) => node.startAs("released")));
  await tried.stop();
  await tried.startAs("today");
  await caughtUp(addresses);

  const session = await connect({ addresses: [other.rpc] });
  onTestFinished(() => session.close());
  let rows = 0;
  do {
    for (const until = rows + 50; rows < until; rows++)
      await session.execute(`INSERT INTO root.back.d(time, s) VALUES (${rows}, 1.5)`);
    await caughtUp(addresses);
  } while (!endsWithFiller(tried) && rows < MAX_ROWS);
  await tried.kill();
  expect(endsWithFiller(tried)).toBe(true);

  await tried.startAs("released");
  await caughtUp(addresses);
  expect(tried.output).not.toMatch(/torn tail of the log|damaged or missing|entries are missing|lacks entries/);
  const reader = await connect({ addresses: [tried.rpc] });
  onTestFinished(() => reader.close());
  expect(await (await reader.execute("SELECT s FROM root.back.d")).toArray()).toHaveLength(rows);
});
