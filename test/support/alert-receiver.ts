import { once } from "node:events";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { onTestFinished } from "vitest";

export interface ReceivedAlert {
  readonly status: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly fingerprint: string;
  readonly startsAt: string;
  readonly endsAt: string;
}

interface AlertReceiver {
  readonly host: string;
  /** The alerts and headers of all accepted requests. */
  readonly alerts: ReceivedAlert[];
  readonly headers: IncomingHttpHeaders[];
  /** The status of the next responses. */
  status: number;
  readonly close: () => void;
}

/** Serves a webhook on loopback until the test ends. */
export async function startReceiver(status = 200): Promise<AlertReceiver> {
  const receiver = await listenForAlerts("127.0.0.1", status);
  onTestFinished(receiver.close);
  return receiver;
}

/** Serves a webhook on an address of this machine. */
export async function listenForAlerts(address: string, status = 200): Promise<AlertReceiver> {
  const server = createServer().listen(0, address);
  const close = (): void => server.close().closeAllConnections();
  await once(server, "listening");
  const host = `${address}:${(server.address() as AddressInfo).port}`;
  const receiver: AlertReceiver = { host, alerts: [], headers: [], status, close };
  server.on("request", (request, response) => {
    const respond = (body: unknown) => {
      if (receiver.status === 200) {
        receiver.alerts.push(...(body as { alerts: ReceivedAlert[] }).alerts);
        receiver.headers.push(request.headers);
      }
      // Many servers repeat the path in their error pages.
      response.writeHead(receiver.status).end(request.url);
    };
    json(request).then(respond, () => response.destroy());
  });
  return receiver;
}
