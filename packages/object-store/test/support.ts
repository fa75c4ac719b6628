import { mkdtempSync, rmSync } from "node:fs";
import type { Server as HttpServer, IncomingMessage, RequestListener } from "node:http";
import type { AddressInfo, Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Clock } from "@ringtide/common";
import { createDisk, holdingClock, systemRandom } from "@ringtide/common/node";
import { onTestFinished } from "vitest";
import type { ObjectStore } from "../src/api.ts";
import { type S3Credentials, S3Store } from "../src/s3-store.ts";

export const ports = { disk: createDisk(), clock: holdingClock, random: systemRandom };
export const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);

const ANY_KEY: S3Credentials = { accessKeyId: "a", secretAccessKey: "b" };

export function s3(port: number, folder: string, { credentials = ANY_KEY, clock = ports.clock } = {}): S3Store {
  const place = { endpoint: `http://127.0.0.1:${port}`, region: "us-east-1", bucket: "bucket", folder };
  return new S3Store(place, { ...ports, clock, credentials: () => Promise.resolve(credentials) });
}

export async function namesIn(store: ObjectStore, folder: string): Promise<string[]> {
  const names = [];
  for await (const { name, sizeBytes } of store.list(folder)) names.push(`${name} ${sizeBytes}`);
  return names.sort();
}

export async function listening(server: Server): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return (server.address() as AddressInfo).port;
}

/** Shortens the pauses between retries. */
export const fastClock: Clock = {
  ...ports.clock,
  setTimer: (ms, callback) => ports.clock.setTimer(ms / 100, callback),
};

export function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-store-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

export interface MockRequest extends Pick<IncomingMessage, "method" | "headers"> {
  readonly url: URL;
  readonly body: Buffer;
}
export type MockResponse = readonly [status: number, body?: string | Uint8Array, headers?: Record<string, string>];

/** Serves on loopback until the test ends. Returns the port. */
export function serveMock(server: HttpServer, respond: (request: MockRequest) => MockResponse): Promise<number> {
  const listener: RequestListener = (request, response) => {
    const parts: Buffer[] = [];
    request.on("data", (part: Buffer) => parts.push(part));
    request.on("end", () => {
      const url = new URL(request.url ?? "", `http://${request.headers.host}`);
      const [status, body, headers] = respond({
        ...{ method: request.method, headers: request.headers },
        url,
        body: Buffer.concat(parts),
      });
      response.writeHead(status, headers).end(body);
    });
  };
  onTestFinished(() => server.close().closeAllConnections());
  return listening(server.on("request", listener));
}
