/** A webhook on loopback, and the steps of the form for a new alert rule. */
import { exec } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import type { LocalClusterState } from "@ringtide/cli";
import type { Page } from "playwright-core";
import { PROJECT } from "../../support/scripts.ts";
import { commandOf } from "./tables.ts";

export interface Webhook {
  readonly url: string;
  /** The alerts that it has accepted, as `status alertname device`. */
  readonly received: string[];
  status: number;
  readonly close: () => void;
}

export async function startWebhook(): Promise<Webhook> {
  const server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on("data", (chunk: Buffer) => chunks.push(chunk));
    request.on("end", () => {
      if (webhook.status === 200)
        for (const { status, labels } of JSON.parse(Buffer.concat(chunks).toString()).alerts)
          webhook.received.push(`${status} ${labels.alertname} ${labels.device}`);
      response.writeHead(webhook.status).end();
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/hook`;
  const webhook: Webhook = { url, received: [], status: 200, close: () => server.close().closeAllConnections() };
  return webhook;
}

export function receiversFile({ directory }: LocalClusterState): string {
  return join(directory, "alert-receivers.json");
}

/** Runs the command that the page shows, with the address that it would prompt for in a terminal. */
export async function addReceiver(page: Page, webhook: Webhook): Promise<void> {
  const command = await commandOf(page.getByRole("main"), "add-receiver");
  await promisify(exec)(`${command} ${webhook.url}`, { cwd: PROJECT });
  // Forgets the command's test message.
  webhook.received.length = 0;
  await page.getByText("There is no receiver yet").waitFor({ state: "detached" });
}

/** Types or chooses the values, by the labels of their fields. */
export async function fillRule(page: Page, fields: Readonly<Record<string, string>>): Promise<void> {
  for (const [label, value] of Object.entries(fields)) {
    const field = page.getByRole("region", { name: "New rule" }).getByLabel(label, { exact: true });
    await field.waitFor();
    if ((await field.and(page.getByRole("textbox")).count()) > 0) await field.fill(value);
    else await field.selectOption({ label: value });
  }
}
