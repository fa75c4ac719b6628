import { expect, it } from "vitest";
import { GROUP } from "../support/nodes.ts";
import { simulate } from "../support/virtual-nodes.ts";
import { insertRow } from "../support/written-rows.ts";

it("writes rows without a time while a data file is damaged that no other node has", () =>
  simulate(async (nodes) => {
    const value = { kind: "integer", value: 1n } as const;
    await nodes.form(1);
    await nodes.untilNode1Leads();
    const first = nodes.node(1);
    await insertRow(first, "root.damaged.d", undefined, { s: value });
    await first.cluster.coordinator.flush(GROUP);
    await nodes.stop(1);
    const files = nodes.files(1);
    for (const name of files.list(`groups/${GROUP}`)) files.truncate(`groups/${GROUP}/${name}`, 100);

    const second = await nodes.start(1);
    await nodes.untilNode1Leads();
    const storage = second.cluster.replica(GROUP)?.storage;
    expect(storage?.damagedFiles()).toHaveLength(1);
    await insertRow(second, "root.damaged.d", undefined, { s: value });
    await insertRow(second, "root.damaged.d", undefined, { s: value });
  }));
