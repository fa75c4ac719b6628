import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { openStore } from "@ringtide/object-store";
import { Hdfs } from "@ringtide/object-store/test/hdfs";
import { Minio } from "@ringtide/object-store/test/minio";
import { STORE_PORTS } from "../../support/export/programs.ts";

export const STORES = ["disk", "s3", "hdfs"] as const;

/** The destination of an export or a backup, and its server. */
export interface Destination {
  readonly url: string;
  /** The environment variables that a program needs to reach the destination. */
  readonly environment: Readonly<Record<string, string>>;
  readonly server?: { restart(downMs: number): Promise<void>; kill(): void; end(): Promise<void> };
}

/** Fails if the server cannot be installed. */
export async function startDestination(store: (typeof STORES)[number], directory: string): Promise<Destination> {
  if (store === "disk") return { url: `file://${directory}/lake`, environment: {} };
  Object.assign(process.env, { S3_SERVER: "required", HDFS_SERVER: "required" });
  if (store === "s3") {
    const server = (await Minio.start()) as Minio;
    const { accessKeyId, secretAccessKey } = server.credentials;
    const keys = { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey };
    const environment = { ...keys, AWS_ENDPOINT_URL_S3: `http://127.0.0.1:${server.port}` };
    return { url: `s3://${server.bucket}/lake`, environment, server };
  }
  const server = (await Hdfs.start()) as Hdfs;
  const file = (name: string, key: string, value: string) =>
    writeFileSync(
      `${directory}/${name}`,
      `<configuration><property><name>${key}</name><value>${value}</value></property></configuration>`,
    );
  file("core-site.xml", "fs.defaultFS", "hdfs://127.0.0.1");
  file("hdfs-site.xml", "dfs.namenode.http-address", new URL(server.nameNode).host);
  return {
    url: "hdfs://127.0.0.1/lake",
    environment: { HADOOP_CONF_DIR: directory, HADOOP_USER_NAME: "tester" },
    server,
  };
}

/** Copies a table to the local disk. The copy is valid because a table uses relative paths. */
export async function download({ url, environment }: Destination, folder: string, to: string): Promise<string> {
  const store = await openStore(url, { ...STORE_PORTS, environment });
  for await (const { name, sizeBytes } of store.list(folder)) {
    if (name.endsWith(".part")) continue;
    mkdirSync(dirname(join(to, name)), { recursive: true });
    writeFileSync(join(to, name), (await store.read(name, 0, sizeBytes)) ?? "");
  }
  return join(to, folder);
}
