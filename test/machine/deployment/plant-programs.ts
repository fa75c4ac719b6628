import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { promisify } from "node:util";
import { eventually } from "@ringtide/testkit/testing";
import { parse } from "yaml";
import { PYTHON, TELEGRAF } from "../../compat/guides/kits.ts";
import { CHROMIUM, launchChromium } from "../../support/chromium.ts";
import type { Page } from "./page.ts";
import { say, shows } from "./steps.ts";

/* The programs that docs/plant.md connects to the node. They run outside the containers, as on another machine. */

export const CONSOLE = "http://10.0.0.1:18080/";

/** Runs a statement over HTTP, and returns the result as CSV. `login` is USER:PASSWORD. */
export async function sql(login: string, body: string, url = CONSOLE): Promise<string> {
  const response = await fetch(`${url}sql`, { method: "POST", body, headers: { authorization: `Bearer ${login}` } });
  return response.text();
}

export const asViewer = (statement: string): Promise<string> => sql("viewer:viewer-password", statement);

export async function runTelegraf(page: Page): Promise<void> {
  const [settings = ""] = page.blocks("Send values", "toml");
  if (!existsSync(TELEGRAF)) return say("SKIPPED: there is no Go to build Telegraf");
  writeFileSync("/mnt/telegraf.conf", `[agent]\ninterval = "1s"\nflush_interval = "1s"\n${settings}`);
  const telegraf = spawn(TELEGRAF, ["/mnt/telegraf.conf"], { stdio: "ignore" });
  const last = () => asViewer("SELECT LAST used_percent FROM root.telegraf.**");
  await eventually("Telegraf has written", async () => (await last()).includes("used_percent"));
  shows("from Telegraf", await last(), /root\.telegraf\.mem\S+used_percent/);
  telegraf.kill();
  await once(telegraf, "exit");
}

export async function drawInConsole(): Promise<void> {
  if (CHROMIUM === undefined) return say("SKIPPED: there is no Chromium to open the console");
  const browser = await launchChromium(new URL(CONSOLE).hostname);
  const tab = await browser.newPage();
  await tab.goto(CONSOLE);
  await tab.getByLabel("User", { exact: true }).fill("viewer");
  await tab.getByLabel("Password", { exact: true }).fill("viewer-password");
  await tab.getByRole("button", { name: "Log in" }).click();
  await tab.getByRole("link", { name: "Explorer", exact: true }).click();
  await tab.getByRole("searchbox").fill("oven");
  await tab.getByRole("treeitem", { name: /temperature/ }).click();
  await tab.locator("canvas").first().waitFor();
  await tab.getByText("Live", { exact: true }).waitFor();
  await browser.close();
  say("the console draws the temperature for viewer");
}

interface DataSource {
  readonly url: string;
  readonly user: string;
  readonly jsonData: { readonly dbName: string };
  readonly secureJsonData: { readonly password: string };
}

/** Sends the queries of the panels as Grafana does, with the page's data source. Returns the responses. */
export async function askAsGrafana(page: Page): Promise<string[]> {
  const [source] = (parse(page.blocks("Draw a chart", "yaml").join("")) as { datasources: [DataSource] }).datasources;
  const headers = { authorization: `Basic ${btoa(`${source.user}:${source.secureJsonData.password}`)}` };
  const queries = page.blocks("Draw a chart", "influxql").join("").trim().split("\n");
  return Promise.all(
    queries.map(async (query) => {
      const q = query.replace("$timeFilter", "time >= now() - 6h and time <= now()").replace("$__interval", "10m");
      const url = `${source.url}/query?db=${source.jsonData.dbName}&epoch=ms`;
      return (await fetch(url, { method: "POST", headers, body: new URLSearchParams({ q }) })).text();
    }),
  );
}

export async function readWithPandas(page: Page): Promise<void> {
  const [program = ""] = page.blocks("Analyze in Python", "python");
  if (!existsSync(PYTHON)) return say("SKIPPED: there is no Python to install pandas");
  const { stdout } = await promisify(execFile)(PYTHON, ["-c", program], { env: {} });
  shows("pandas prints", stdout, /\+00:00\s+181\.5/);
}
