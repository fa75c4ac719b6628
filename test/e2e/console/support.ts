/** Opens the console in Chromium, and fails the test if a page logs an error or contacts anything but the cluster. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { LocalClusterState } from "@ringtide/cli";
import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import axe from "axe-core";
import type { Browser, BrowserContext, BrowserContextOptions, Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { CHROMIUM, launchChromium } from "../../support/chromium.ts";

/** For `describe.skipIf(!hasChromium)`. */
export const hasChromium = CHROMIUM !== undefined;
if (!hasChromium) {
  const problem = "cannot test the console in a browser: chromium is not on the PATH";
  if (process.env["CHROMIUM"] === "required") throw new Error(problem);
  console.warn(`SKIPPED: ${problem}`);
}

/** One for all files of a worker. It exits when the worker does, because its pipe closes. */
let browser: Promise<Browser> | undefined;

interface Place {
  /** The node's number, counted from 1. Default: 1. */
  readonly node?: number;
  /** Such as `#/sql`. */
  readonly fragment?: string;
  /** Replaces 127.0.0.1: `localhost`, `testhost`, or a name that ends in `.test`. */
  readonly host?: string;
}

export interface ConsoleOptions extends Place, BrowserContextOptions {
  /** As for `expectErrors`, from the first request on. */
  readonly expectedErrors?: readonly RegExp[];
  /** The origins of servers that the test itself has started, which the pages may also contact. */
  readonly otherOrigins?: readonly string[];
}

/** Reads cluster.json, because nodes may have been added since `cluster` was returned. */
function nodesOf({ directory }: LocalClusterState): LocalClusterState["nodes"] {
  return (JSON.parse(readFileSync(join(directory, "cluster.json"), "utf8")) as LocalClusterState).nodes;
}

export function consoleUrl(cluster: LocalClusterState, { node = 1, fragment = "", host }: Place = {}): string {
  const { http, authorities } = nodesOf(cluster).find(({ number }) => number === node) ?? {};
  if (http === undefined) throw new Error(`node ${node} has no HTTP port`);
  return `${authorities ? "https" : "http"}://${host ? http.replace(/^[^:]+/, host) : http}/${fragment}`;
}

const expectedErrorsOf = new WeakMap<BrowserContext, RegExp[]>();

/** The errors in the log of a page whose node is killed. */
export const NODE_DOWN = /net::ERR_(CONNECTION_\w+|EMPTY_RESPONSE|INCOMPLETE_CHUNKED_ENCODING|SOCKET_NOT_CONNECTED)/;

/**
 * Permits errors in the browser's log. Chromium logs every failed request, in this form:
 * `Failed to load resource: the server responded with a status of 401 (Unauthorized) at http://…/console/login`.
 */
export function expectErrors(page: Page, ...patterns: readonly RegExp[]): void {
  expectedErrorsOf.get(page.context())?.push(...patterns);
}

/** Closes the context after the test, and fails the test if any of its pages misbehaved. */
function watch(context: BrowserContext, nodeUrls: () => readonly string[], options: ConsoleOptions): void {
  const expected = [...(options.expectedErrors ?? [])];
  expectedErrorsOf.set(context, expected);
  const [errors, origins] = [new Set<string>(), new Set<string>()];
  const allowed = new Set(options.otherOrigins);
  const allowNodes = (): void => {
    for (const url of nodeUrls()) allowed.add(new URL(url).origin);
  };
  allowNodes();
  // Violations of the content security policy are in the log too.
  context.on("console", (message) => {
    if (message.type() === "error") errors.add(`${message.text()} at ${message.location().url}`);
  });
  context.on("weberror", (thrown) => errors.add(`uncaught: ${thrown.error().stack ?? thrown.error()}`));
  context.on("request", (request) => {
    const { origin, protocol } = new URL(request.url());
    if (protocol === "data:" || allowed.has(origin)) return;
    origins.add(origin);
    allowNodes();
  });
  onTestFinished(async () => {
    const unexpected = [...errors].filter((error) => !expected.some((pattern) => pattern.test(error)));
    await context.close();
    const foreign = [...origins].filter((origin) => !allowed.has(origin));
    expect(foreign, "requests outside the cluster").toEqual([]);
    expect(unexpected, "errors in the browser's log").toEqual([]);
  });
}

/** Opens the console in a new browser profile, which lasts for the current test. */
export async function openConsole(cluster: LocalClusterState, options: ConsoleOptions = {}): Promise<Page> {
  browser ??= launchChromium();
  const nodeUrls = (): string[] =>
    nodesOf(cluster).flatMap(({ number }) =>
      ["", options.host ?? ""].map((host) => consoleUrl(cluster, { node: number, host })),
    );
  return openUrl(await browser, consoleUrl(cluster, options), options, nodeUrls);
}

/** The same for a browser or a node that the test has started in its own way. */
export async function openUrl(
  browser: Browser,
  url: string,
  options: ConsoleOptions = {},
  nodeUrls: () => readonly string[] = () => [url],
): Promise<Page> {
  const defaults = { viewport: { width: 1280, height: 800 }, timezoneId: "UTC", locale: "en-US" };
  const context = await browser.newContext({ ...defaults, ...options });
  context.setDefaultTimeout(HANG_LIMIT_MS);
  watch(context, nodeUrls, options);
  const page = await context.newPage();
  await page.goto(url);
  return page;
}

/** Submits the login form, and waits until the pages appear. */
export async function logIn(page: Page, user: string, password: string): Promise<void> {
  await page.getByLabel("User", { exact: true }).fill(user);
  await page.getByLabel("Password", { exact: true }).fill(password);
  await page.getByRole("button", { name: "Log in" }).click();
  await page.getByRole("link", { name: "SQL", exact: true }).waitFor({ state: "attached" });
}

/** Saves the page in the directory `SCREENSHOTS`, if that is set. */
export async function screenshot(page: Page, name: string): Promise<void> {
  const directory = process.env["SCREENSHOTS"];
  if (directory) await page.screenshot({ path: join(directory, `${name}.png`), fullPage: true });
}

/** Returns what axe finds on the page as it is now, with one line for each element. */
export async function accessibilityProblems(page: Page): Promise<string[]> {
  // The content security policy would block a script element, but does not apply to the debugger.
  await page.evaluate(`if (!window.axe) { ${axe.source} }; undefined`);
  const { violations } = await page.evaluate<axe.AxeResults>("axe.run({ resultTypes: ['violations'] })");
  return violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html} ${node.failureSummary}`));
}
