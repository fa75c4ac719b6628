import type { AddressInfo, Server } from "node:net";
import { createDisk, holdingClock, systemRandom } from "@ringtide/common/node";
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
