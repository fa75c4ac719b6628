import { commandOf } from "@ringtide/cli";
import { expect, it, onTestFinished } from "vitest";
import { LocalCluster } from "../../support/local-cluster.ts";
import { portsFor } from "../../support/ports.ts";
import { PROJECT, runScript, Script } from "../../support/scripts.ts";
import { sameAgain } from "../../upgrade/support/answers.ts";
import { copyOf, releasedDirectories } from "../../upgrade/support/versions.ts";
import { flagsOf, printed } from "../support/programs.ts";

const WRITTEN_BY_0_2_0 = "c8c11993/one-node";

export function upgradeScenarios(): void {
  it("opens a 0.2.0 data directory with the same query results, uses new features, and restarts", async () => {
    const released = releasedDirectories().find(({ name }) => name === WRITTEN_BY_0_2_0);
    if (released === undefined) throw new Error(`test/upgrade/versions has no ${WRITTEN_BY_0_2_0}`);
    const cluster = new LocalCluster(copyOf(released, await portsFor(1)));
    onTestFinished(() => cluster.destroy());
    const { home, flags } = commandOf(cluster.state, cluster.node(1));
    const node = new Script("start-node.sh", flagsOf({ conf: `${PROJECT}/conf`, home, ...flags }));
    onTestFinished(() => node.end());
    await printed(node, "ready: clients on");
    const db = await cluster.connect();
    expect(await db.rows("LIST USER")).toContainEqual(["keeper"]);
    expect(await sameAgain(db.session, released.answers)).toEqual(released.answers);

    // Tags and the DATE type were added in 0.3.0.
    await db.run(
      "CREATE TIMESERIES root.upgraded.d.day DATE TAGS(since='0.3.0')",
      "INSERT INTO root.upgraded.d(time, day) VALUES (1, '2026-12-31')",
      "FLUSH",
    );
    expect(await runScript("stop-node.sh", ["--home", home])).toMatchObject({ code: 0 });
    expect(await node.finished()).toMatchObject({ code: 0 });
    await cluster.control("start");
    expect(await db.rows("SELECT day FROM root.upgraded.d")).toEqual([[1, "2026-12-31"]]);
    expect(await db.series("root WHERE since = '0.3.0'")).toEqual(["root.upgraded.d.day DATE"]);
    const devices = released.answers.filter(({ statement }) => statement.startsWith("SELECT * FROM"));
    expect(await sameAgain(db.session, devices)).toEqual(devices);
  });
}
