/** A webhook on loopback, and the steps of the form for a new alert rule. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import type { LocalClusterState } from "@ringtide/cli";
import type { Page } from "playwright-core";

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

/** Saves an example of the manual or the console, with the webhook's address. */
export function saveReceivers(cluster: LocalClusterState, example: string, { url }: Webhook): void {
  writeFileSync(receiversFile(cluster), example.replaceAll(/https?:[^"]*/g, url));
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
