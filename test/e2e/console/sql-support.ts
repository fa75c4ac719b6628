/** Steps on the SQL page that several test files take. */
import type { LocalClusterState } from "@ringtide/cli";
import type { Locator, Page } from "playwright-core";
import { type ConsoleOptions, consoleUrl, openConsole } from "./support.ts";

/** The error in the browser's log for a statement that the node refuses. */
export const REFUSED = /status of 400 .*\/sql\?/;
export const MARKUP = "<img src=x onerror=alert(1)>";

export const editor = (page: Page): Locator => page.getByRole("textbox", { name: "SQL" });
export const output = (page: Page): Locator => page.getByRole("region", { name: "Output" });
export const button = (page: Page, name: string): Locator => page.getByRole("button", { name, exact: true });
export const cells = (page: Page): Promise<string[]> => page.getByRole("gridcell").allTextContents();
export const tabs = (page: Page): Promise<string[]> =>
  page.getByRole("list", { name: "Tabs" }).getByRole("listitem").allTextContents();
export const stored = (page: Page): Promise<string> => page.evaluate<string>("JSON.stringify(localStorage)");

export function openSql(cluster: LocalClusterState, options: ConsoleOptions = {}): Promise<Page> {
  return openConsole(cluster, { fragment: "#/sql", ...options });
}

/** Replaces the text of the current tab, as pasting does. */
export async function write(page: Page, text: string): Promise<void> {
  await editor(page).press("ControlOrMeta+a");
  await page.keyboard.insertText(text);
}

export async function run(page: Page, text: string, how: "Run" | "Run all" = "Run"): Promise<void> {
  await write(page, text);
  await button(page, how).click();
}

/** Runs statements without the browser, and returns the CSV of the last one. */
export async function execute(cluster: LocalClusterState, ...statements: readonly string[]): Promise<string> {
  let text = "";
  for (const body of statements) {
    const response = await fetch(`${consoleUrl(cluster)}sql`, { method: "POST", body });
    text = await response.text();
    if (!response.ok) throw new Error(text);
  }
  return text;
}
