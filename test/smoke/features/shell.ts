import { expect, it } from "vitest";
import type { LocalCluster } from "../../support/local-cluster.ts";

export function shellScenarios(cluster: LocalCluster): void {
  it("runs statements from standard input, and stops at the first error", async () => {
    const input = [
      "INSERT INTO root.shell.d(time, t, name) VALUES (1, 20.5, 'a; b'), (2, NULL, 'c');",
      "SELECT t, name\nFROM root.shell.d;",
      "SELECT t FORM root.shell.d;",
      "DELETE FROM root.shell.d.name;",
    ].join("\n");
    const { code, out, err } = await cluster.run("start-cli.sh", [], { input });
    expect(out.split("\n").filter((line) => line.startsWith("│"))).toEqual([
      "│ Time                     │ root.shell.d.t │ root.shell.d.name │",
      "│ 1970-01-01T00:00:00.001Z │ 20.5           │ a; b              │",
      "│ 1970-01-01T00:00:00.002Z │ null           │ c                 │",
    ]);
    expect({ code, err }).toEqual({ code: 1, err: expect.stringMatching(/^SQL_SYNTAX: /m) });
    expect(
      await cluster.run("start-cli.sh", ["--format", "csv", "-e", "SELECT count(name) FROM root.shell.d"]),
    ).toEqual({ code: 0, out: "count(root.shell.d.name)\n2\n", err: "" });
  });
}
