import { existsSync, readFileSync } from "node:fs";
import { startCluster } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { expect, it, onTestFinished, vi } from "vitest";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses } from "../support/cluster.ts";
import { portsFor } from "../support/ports.ts";
import { wallClockOptions } from "../support/wall-clock.ts";
import { readSiteObjects } from "./dataset/site.ts";
import { answerOf, firstColumn } from "./support/answers.ts";
import { expectWorksObjects, useStoredWorks } from "./support/stored-works.ts";
import { copyOf, MAX_NODES, releasedDirectories, VERSIONS } from "./support/versions.ts";

const HOUR_MS = 3_600_000;

const recordOf = (name: string): string => `${VERSIONS}/${name}.site.json`;

it.for(releasedDirectories().filter(({ name }) => existsSync(recordOf(name))))(
  "$name keeps its policies, rules and dashboards, and its deletions can be undone",
  async (released) => {
    // The MQTT setting `compat=0.4.0` is removed, and stored rules get `overwrite` in its place.
    const record = readFileSync(recordOf(released.name), "utf8").replaceAll('"compat=0.4.0"', '"overwrite"');
    const { writtenMs, objects, works } = JSON.parse(record);
    // Deletions can be undone for a day only.
    vi.stubEnv("NODE_OPTIONS", wallClockOptions(writtenMs + HOUR_MS));
    onTestFinished(() => void vi.unstubAllEnvs());
    const directory = copyOf(released, await portsFor(MAX_NODES));
    const cluster = await startCluster({
      directory,
      nodes: undefined,
      replicas: undefined,
      basePort: undefined,
      flags: {},
    });
    onTestFinished(() => endTestCluster(cluster));
    const session = await connect({ addresses: rpcAddresses(cluster), ...NO_TIMEOUTS });
    onTestFinished(() => session.close());

    for (const node of cluster.nodes) await expect.poll(() => readSiteObjects(node)).toEqual(objects);
    expect(firstColumn(await answerOf(session, "SHOW ALERTS"))).toContain("overload");
    if (works !== undefined) {
      for (const node of cluster.nodes) await expectWorksObjects(node, session, works);
      await useStoredWorks(session);
    }

    const { rows } = await answerOf(session, "SHOW DELETIONS");
    const numbers = rows.filter((row) => row.join().includes("root.site.undone")).map(([number]) => number);
    expect(numbers).toHaveLength(2);
    await answerOf(session, `UNDO DELETION ${numbers.join(", ")}`);
    expect((await answerOf(session, "SELECT flushed, logged FROM root.site.undone")).rows).toEqual([
      [1, 1.5, 2.5],
      [2, 3.5, 4.5],
    ]);
  },
);
