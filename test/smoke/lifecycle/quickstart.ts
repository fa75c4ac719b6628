import { existsSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { isAlive, runScript } from "../../support/scripts.ts";
import { DEVICES, linesOfDevice, number } from "../../support/weather.ts";
import { Cluster } from "../support/cluster.ts";

/** The cells of the table that the quickstart prints below a heading, without the column headers. */
function tableBelow(heading: string, output: string): string[][] {
  const section = output.split("\n== ").find((text) => text.startsWith(heading)) ?? "";
  const [, ...rows] = section.split("\n").filter((line) => line.startsWith("│"));
  return rows.map((line) => line.split(/\s*│\s*/).slice(1, -1));
}

export function quickstartScenarios(): void {
  it("loads the weather data, answers its queries, survives a killed node, and stops", async () => {
    const cluster = new Cluster();
    onTestFinished(() => cluster.destroy());
    const quickstart = (...args: readonly string[]) =>
      runScript("quickstart.sh", ["--dir", cluster.directory, ...args]);
    const { code, out, err } = await quickstart();
    expect(code, out + err).toBe(0);

    const hotDays = linesOfDevice("root.weather.seattle").filter((line) => number(line, "temp_max") > 34);
    expect(tableBelow("Query: filter", out)).toEqual(
      hotDays.map((day) => [new Date(day.time).toISOString(), `${number(day, "temp_max")}`, `${number(day, "wind")}`]),
    );
    expect(tableBelow("Killing node", out).at(-1)).toEqual(["2016-01-01T00:00:00.000Z", "7.2", "1.1"]);
    const rowCounts = Object.values(DEVICES).map(({ lines }) => String(lines.length));
    expect(tableBelow("Restarting node", out).flat().sort()).toEqual(rowCounts.sort());

    const { http, influx, mqtt } = cluster.node(3);
    expect(out).toContain(`node 3: HTTP on ${http}, InfluxDB clients on ${influx}, MQTT on ${mqtt}\n`);
    expect(out).toContain(`\n  http://${cluster.node(1).http}/ `);
    const answers: string[] = [];
    for (const [, url = "", body = ""] of out.matchAll(/^ {2}curl '(.+)' -d '(.+)'$/gm)) {
      const headers = { "content-type": "application/x-www-form-urlencoded" };
      answers.push(await (await fetch(url, { method: "POST", headers, body })).text());
    }
    expect(answers).toEqual(["", expect.stringMatching(/room:kitchen\.temperature\s+\S+,21\.5\s+$/)]);

    const pids = cluster.state.nodes.map(({ pid }) => pid);
    expect(pids.map(isAlive)).toEqual([true, true, true]);
    expect(await quickstart("--stop")).toMatchObject({ code: 0, err: "" });
    expect(pids.map(isAlive)).toEqual([false, false, false]);
    expect(existsSync(cluster.directory)).toBe(false);
  });
}
