import { expect } from "vitest";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

const CREATE = "CREATE SUBSCRIPTION upgraded ON root.subscribed.** FROM START";

export const SUBSCRIPTIONS: UpgradeCase = {
  name: "subscriptions",
  async before({ session }) {
    // The new keywords are names in the release.
    await session.execute("INSERT INTO root.subscribed.subscription(time, start) VALUES (1, 1.5), (2, 2.5)");
    await session.execute("DELETE FROM root.subscribed.subscription.start WHERE time = 2");
  },
  async whileMixed({ session }) {
    await expect(session.execute(CREATE)).rejects.toMatchObject({ code: "UNSUPPORTED" });
    await expect(session.execute("DROP SUBSCRIPTION upgraded")).rejects.toMatchObject({ code: "UNSUPPORTED" });
  },
  async after({ session }) {
    await session.execute(CREATE);
    const batches = await Array.fromAsync(session.subscribe("upgraded", { endsWhenCaughtUp: true }));
    expect(batches.flatMap(({ changes }) => changes)).toEqual([
      {
        kind: "rows",
        columns: [{ name: "start", type: "DOUBLE" }],
        rows: [{ device: "root.subscribed.subscription", time: 1, values: [1.5] }],
      },
    ]);
    await session.execute("DROP SUBSCRIPTION upgraded");
  },
};
