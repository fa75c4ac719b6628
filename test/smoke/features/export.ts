import { expect, it, onTestFinished } from "vitest";
import { columnOf, ExportPrograms } from "../../support/export/programs.ts";
import type { LocalCluster } from "../../support/local-cluster.ts";
import { runScript } from "../../support/scripts.ts";
import { printed } from "../support/programs.ts";

export function exportScenarios(cluster: LocalCluster): void {
  it("keeps a Delta table in step with new, changed and deleted rows", async () => {
    const db = await cluster.connect();
    const programs = await ExportPrograms.of(cluster.state);
    onTestFinished(() => programs.end());
    const table = async () => {
      const column = (name: string) => columnOf(programs.lake, "root.exported", name);
      const [devices, times, values] = [await column("device"), await column("time"), await column("s")];
      return devices.map((device, row) => [device, times[row], values[row]].join(" ")).sort();
    };
    await db.run(
      "INSERT INTO root.exported.a(time, s) VALUES (1, 1.5), (2, 2.5), (3, 3.5)",
      "INSERT INTO root.exported.b(time, s) VALUES (1, 10)",
      "INSERT INTO root.exported.skipped(time, other) VALUES (1, 99)",
    );
    const [collector, tool] = [programs.collector(0, "--data_dirs", cluster.directory), programs.tool(1)];
    await Promise.all([printed(collector, "collecting"), printed(tool, "is now active")]);
    const task = ["-t", "root.exported.*.s"];
    expect(await programs.helper("create", ...task, "-m", "2", "-d", programs.lake)).toMatchObject({ code: 0 });
    // Timestamps in exported tables are in microseconds.
    await expect
      .poll(table)
      .toEqual([
        "root.exported.a 1000 1.5",
        "root.exported.a 2000 2.5",
        "root.exported.a 3000 3.5",
        "root.exported.b 1000 10",
      ]);

    await db.run(
      "INSERT INTO root.exported.a(time, s) VALUES (3, -3), (4, 4.5)",
      "DELETE FROM root.exported.a.s WHERE time = 2",
    );
    await expect
      .poll(table)
      .toEqual([
        "root.exported.a 1000 1.5",
        "root.exported.a 3000 -3",
        "root.exported.a 4000 4.5",
        "root.exported.b 1000 10",
      ]);

    expect(await programs.helper("delete", ...task)).toMatchObject({ code: 0 });
    for (const script of ["stop-synctool.sh", "stop-data-collector.sh"])
      expect(await runScript(script, ["--home", cluster.directory])).toMatchObject({ code: 0 });
    expect(await Promise.all([tool.finished(), collector.finished()])).toMatchObject([{ code: 0 }, { code: 0 }]);
  });
}
