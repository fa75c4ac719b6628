import { execFileSync, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { LocalCluster } from "../../support/local-cluster.ts";
import { isAlive, runScript } from "../../support/scripts.ts";
import { DEVICES, linesOfDevice, number } from "../../support/weather.ts";

/** The cells of the table that the quickstart prints below a heading, without the column headers. */
function tableBelow(heading: string, output: string): string[][] {
  const section = output.split("\n== ").find((text) => text.startsWith(heading)) ?? "";
  const [, ...rows] = section.split("\n").filter((line) => line.startsWith("│"));
  return rows.map((line) => line.split(/\s*│\s*/).slice(1, -1));
}

const hasCurl = spawnSync("curl", ["--version"]).status === 0;

/** Runs a `curl` line in a shell, and returns its output. Without curl, sends the same request with `fetch`. */
async function runAsPrinted(line: string): Promise<string> {
  const [, url = "", body = ""] = /^ {2}curl "(.+)" -d "(.+)"$/.exec(line) ?? expect.fail(`not a curl line: ${line}`);
  if (hasCurl)
    return execFileSync("sh", ["-c", line], { encoding: "utf8", stdio: "pipe", env: { PATH: process.env["PATH"] } });
  console.warn("SKIPPED: the quickstart's line in a shell, because curl is not on the PATH. Using fetch instead.");
  const headers = { "content-type": "application/x-www-form-urlencoded" };
  return (await fetch(url, { method: "POST", headers, body })).text();
}

export function quickstartScenarios(): void {
  it("loads the weather data, answers its queries, survives a killed node, and stops", async () => {
    const cluster = new LocalCluster();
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
    const [consoleUrl = "", , ...requests] = out.trimEnd().split("\n").slice(-4);
    expect(consoleUrl).toBe(`  http://${cluster.node(1).http}/`);
    expect(await (await fetch(consoleUrl)).text()).toContain("<title>Ringtide");
    const answers: string[] = [];
    for (const line of requests) answers.push(await runAsPrinted(line));
    expect(answers).toEqual(["", expect.stringMatching(/room:kitchen\.temperature\s+\S+,21\.5\s+$/)]);

    const pids = cluster.state.nodes.map(({ pid }) => pid);
    expect(pids.map(isAlive)).toEqual([true, true, true]);
    expect(await quickstart("--stop")).toMatchObject({ code: 0, err: "" });
    expect(pids.map(isAlive)).toEqual([false, false, false]);
    expect(existsSync(cluster.directory)).toBe(false);
  });
}
