import { differences, expectedIn, FIXTURES, type Series } from "@ringtide/iotdb-files/test/expected";
import type { Value } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { LocalCluster } from "../../support/local-cluster.ts";
import { scratchDirectory } from "../support/programs.ts";

/** An IoTDB directory with sequence files, unsequence files and deletions, in root.plant and root.fleet. */
const SERVER = `${FIXTURES}/servers/0.12.0-merged`;

export function loadScenarios(cluster: LocalCluster): void {
  it("loads the data directory of an IoTDB server, and returns the points that the server returned", async () => {
    const loaded = await cluster.run("load-tsfile.sh", [`${SERVER}/data`], { cwd: scratchDirectory() });
    expect(loaded).toMatchObject({ code: 0 });
    const { session } = await cluster.connect();
    const result = await session.execute("SELECT ** FROM root.plant, root.fleet");
    const stored: Series = new Map();
    for await (const { time = 0, values } of result)
      for (const [column, { name }] of result.columns.entries())
        if (values[column] !== null)
          stored.set(name, (stored.get(name) ?? new Map<bigint, Value>()).set(BigInt(time), values[column] as Value));
    expect(differences(stored, expectedIn(`${SERVER}/expected.zst`))).toEqual([]);
  });
}
