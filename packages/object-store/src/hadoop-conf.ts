import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { RingtideError } from "@ringtide/common";
import type { HdfsPlace } from "./hdfs-store.ts";
import type { Environment } from "./s3-environment.ts";

const HTTP_PORT = 9870;

/** Where a folder in HDFS is. The configuration of Hadoop, in HADOOP_CONF_DIR, says which name nodes there are. */
export async function hdfsPlaceIn(host: string, folder: string, environment: Environment): Promise<HdfsPlace> {
  const properties = await propertiesIn(environment["HADOOP_CONF_DIR"]);
  const [, service = ""] =
    /^hdfs:\/\/([^/:]+)/.exec(host === "" ? (properties.get("fs.defaultFS") ?? "") : `hdfs://${host}`) ?? [];
  if (service === "")
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `hdfs://${folder} names no machine: write hdfs://HOST${folder}, or set HADOOP_CONF_DIR`,
    );
  const members = (properties.get(`dfs.ha.namenodes.${service}`) ?? "").split(",").flatMap((one) => one.trim() || []);
  const keys = members.map((member) => `dfs.namenode.http-address.${service}.${member}`);
  const addresses =
    keys.length > 0 ? keys.flatMap((key) => properties.get(key) ?? []) : [`${service}:${portIn(properties)}`];
  return { name: `hdfs://${service}`, nameNodes: addresses.map((address) => `http://${address}`), folder };
}

/** Where a bare path is: in the default file system of Hadoop if there is a configuration that names one, else on the disk. */
export async function defaultStoreIn(environment: Environment): Promise<string> {
  const properties = await propertiesIn(environment["HADOOP_CONF_DIR"] || undefined);
  return /^hdfs:\/\/[^/]+/.exec(properties.get("fs.defaultFS") ?? "")?.[0] ?? "file://";
}

function portIn(properties: ReadonlyMap<string, string>): string {
  return /:(\d+)$/.exec(properties.get("dfs.namenode.http-address") ?? "")?.[1] ?? String(HTTP_PORT);
}

/** Says who asks. A token is as good as a password, so it is in no URL that is shown. */
export function hdfsIdentityIn(environment: Environment): Readonly<Record<string, string>> {
  const token = environment["HADOOP_TOKEN"];
  if (token !== undefined) return { delegation: token };
  const user = environment["HADOOP_USER_NAME"] ?? environment["USER"];
  return user === undefined ? {} : { "user.name": user };
}

async function propertiesIn(directory: string | undefined): Promise<ReadonlyMap<string, string>> {
  const properties = new Map<string, string>();
  if (directory === undefined) return properties;
  for (const file of ["core-site.xml", "hdfs-site.xml"]) {
    const path = join(directory, file);
    const text = await readFile(path, "utf8").catch((cause: Error) => {
      throw new RingtideError("CONFIG_INVALID_VALUE", `HADOOP_CONF_DIR: ${cause.message}`, { cause });
    });
    const pairs = text
      .replaceAll(/<!--.*?-->/gs, "")
      .matchAll(/<name>\s*(.*?)\s*<\/name>\s*<value>\s*(.*?)\s*<\/value>/gs);
    for (const [, name = "", value = ""] of pairs) properties.set(name, value);
  }
  return properties;
}
