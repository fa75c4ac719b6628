import * as today from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import { caughtUp } from "../support/cluster.ts";
import { Link } from "../support/link.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import { PREVIOUS } from "./support/releases.ts";

it.each([
  // Without retries, the write succeeds only if the library accepts a released node's response to its ping.
  ["today", "released", { retryTimeoutMs: 0 }],
  ["released", "today", { requestTimeoutMs: 2000 }],
] as const)("the library (%s) leaves a silent node (%s)", async (library, version, options) => {
  const { programs, nodes } = await releasedNodes(PREVIOUS.commit);
  await Promise.all(nodes.map((node) => node.startAs(version)));
  const addresses = nodes.map(({ rpc }) => rpc);
  await caughtUp(addresses);
  const link = await Link.to(today.parseAddress(addresses[0] as string).port);
  onTestFinished(() => link.close());
  const client = library === "today" ? today : await programs.client();
  const session = await client.connect({ addresses: [`127.0.0.1:${link.port}`], ...options });
  onTestFinished(() => session.close());

  await session.execute("INSERT INTO root.plant.d(time, s) VALUES (1, 1)");
  link.silence();
  await session.execute("INSERT INTO root.plant.d(time, s) VALUES (2, 2)");
  const result = await session.execute("SELECT count(s) FROM root.plant.d", { consistency: "strong" });
  expect(await result.toArray()).toMatchObject([{ values: [2n] }]);
});
