/** Runs the `prometheus` and the `vmagent` on the PATH, on loopback and without data. */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, freePort } from "@ringtide/testkit/testing";
import { onTestFinished } from "vitest";
import { atExit } from "../robustness/support/at-exit.ts";

const LOG_CHARACTERS = 20_000;

/** Says so if the program is missing, and throws if it is required. */
export function hasProgram(program: "prometheus" | "vmagent"): boolean {
  if (spawnSync(program, ["--version"]).status === 0) return true;
  if (process.env[program.toUpperCase()] === "required") throw new Error(`${program} is not on the PATH`);
  console.warn(`SKIPPED: the tests with ${program}; it is not on the PATH`);
  return false;
}

interface Scraper {
  readonly url: string;
  /** The end of its log. */
  readonly log: () => string;
  /** Returns the sum of one of its own metrics, or NaN. Some appear only with their first event. */
  readonly metric: (name: string) => Promise<number>;
}

/** Starts Prometheus for the current test. `configFor` gets its address. */
export function startPrometheus(configFor: (address: string) => object): Promise<Scraper> {
  return start("prometheus", configFor, (address, directory) => [
    `--config.file=${directory}/config.yml`,
    `--storage.tsdb.path=${directory}/data`,
    `--web.listen-address=${address}`,
  ]);
}

export function startVmagent(config: object, writeUrl: string): Promise<Scraper> {
  return start(
    "vmagent",
    () => config,
    (address, directory) => [
      `-promscrape.config=${directory}/config.yml`,
      `-remoteWrite.tmpDataPath=${directory}/data`,
      `-remoteWrite.url=${writeUrl}`,
      `-httpListenAddr=${address}`,
    ],
  );
}

async function start(
  program: string,
  configFor: (address: string) => object,
  argumentsFor: (address: string, directory: string) => readonly string[],
): Promise<Scraper> {
  const directory = mkdtempSync(join(tmpdir(), `${program}-`));
  const address = `127.0.0.1:${await freePort()}`;
  // JSON is YAML.
  writeFileSync(join(directory, "config.yml"), JSON.stringify(configFor(address), null, 2));
  const child = spawn(program, argumentsFor(address, directory), {
    env: { PATH: process.env["PATH"] },
    stdio: ["ignore", "ignore", "pipe"],
  });
  const exited = once(child, "exit");
  const remove = (): void => {
    child.kill("SIGKILL");
    rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
  };
  const cancel = atExit(remove);
  onTestFinished(async () => {
    cancel();
    remove();
    await exited;
  });
  let log = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    log = log.slice(-LOG_CHARACTERS) + text;
  });
  const isReady = (): boolean => /Server is ready to receive|starting http server/.test(log);
  await eventually(`${program} listens`, () => child.exitCode !== null || isReady());
  if (child.exitCode !== null) throw new Error(`${program} has exited:\n${log}`);
  const url = `http://${address}`;
  const metric = async (name: string): Promise<number> => {
    const lines = (await (await fetch(`${url}/metrics`)).text()).split("\n");
    const own = lines.filter((line) => line.startsWith(`${name} `) || line.startsWith(`${name}{`));
    if (own.length === 0) return Number.NaN;
    return own.reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(" "))), 0);
  };
  return { url, log: () => log, metric };
}

export interface PromSeries {
  readonly metric: Readonly<Record<string, string>>;
  readonly values: readonly (readonly [seconds: number, value: string])[];
}

/** Runs a query of PromQL. A failed remote read is only a warning, so this throws for warnings too. */
export async function promQuery(
  { url }: Scraper,
  route: "query" | "query_range",
  parameters: Readonly<Record<string, string | number>>,
): Promise<readonly PromSeries[]> {
  const body = new URLSearchParams(
    Object.entries(parameters).map(([name, value]): [string, string] => [name, String(value)]),
  );
  const response = await fetch(`${url}/api/v1/${route}`, { method: "POST", body });
  const answer = (await response.json()) as { data?: { result: PromSeries[] }; warnings?: string[] };
  if (answer.data === undefined || answer.warnings !== undefined)
    throw new Error(`${parameters["query"]}: ${JSON.stringify(answer).slice(0, 1000)}`);
  const keyOf = ({ metric }: PromSeries): string => JSON.stringify(metric);
  return answer.data.result.toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
}
