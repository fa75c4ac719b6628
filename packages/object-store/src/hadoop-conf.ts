import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { RingtideError } from "@ringtide/common";
import { type Environment, variableIn } from "./environment.ts";
import type { HdfsPlace } from "./hdfs-store.ts";

type Properties = ReadonlyMap<string, string>;

const DEFAULT_PORTS = { http: "9870", https: "9871" } as const;

/** Where a folder in HDFS is. The configuration of Hadoop, in HADOOP_CONF_DIR, says which name nodes there are. */
export async function hdfsPlaceIn(host: string, folder: string, environment: Environment): Promise<HdfsPlace> {
  const properties = await propertiesIn(environment);
  const [, service = ""] =
    /^hdfs:\/\/([^/:]+)/.exec(host === "" ? (properties.get("fs.defaultFS") ?? "") : `hdfs://${host}`) ?? [];
  if (service === "")
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `hdfs://${folder} names no machine: write hdfs://HOST${folder}, or set HADOOP_CONF_DIR`,
    );
  return { name: `hdfs://${service}`, nameNodes: nameNodesOf(service, properties), folder };
}

/** A name node without a web address of its own, or with one for all interfaces, is at the host of its RPC address. */
function nameNodesOf(service: string, properties: Properties): readonly string[] {
  const scheme = properties.get("dfs.http.policy")?.toUpperCase() === "HTTPS_ONLY" ? "https" : "http";
  const key = `dfs.namenode.${scheme}-address`;
  const hostIn = (name: string) =>
    properties
      .get(name)
      ?.replace(/:\d+$/, "")
      .replace(/^0\.0\.0\.0$/, "") || undefined;
  const portIn = (name: string) => /:(\d+)$/.exec(properties.get(name) ?? "")?.[1];
  const members = (properties.get(`dfs.ha.namenodes.${service}`) ?? "").split(",").flatMap((one) => one.trim() || []);
  const ids = members.length === 0 ? [service] : members.map((member) => `${service}.${member}`);
  return ids.flatMap((id) => {
    const host = hostIn(`${key}.${id}`) ?? hostIn(`dfs.namenode.rpc-address.${id}`);
    if (host === undefined && members.length > 0) return [];
    return `${scheme}://${host ?? service}:${portIn(`${key}.${id}`) ?? portIn(key) ?? DEFAULT_PORTS[scheme]}`;
  });
}

/** Where a bare path is: in the default file system of Hadoop if there is a configuration that names one, else on the disk. */
export async function defaultStoreIn(environment: Environment): Promise<string> {
  const properties = await propertiesIn(environment);
  return /^hdfs:\/\/[^/]+/.exec(properties.get("fs.defaultFS") ?? "")?.[0] ?? "file://";
}

async function propertiesIn(environment: Environment): Promise<Properties> {
  const directory = variableIn(environment, "HADOOP_CONF_DIR");
  const properties = new Map<string, string>();
  if (directory === undefined) return properties;
  for (const file of ["core-site.xml", "hdfs-site.xml"]) {
    const text = await readFile(join(directory, file), "utf8").catch((cause: Error) => {
      throw new RingtideError("CONFIG_INVALID_VALUE", `HADOOP_CONF_DIR: ${cause.message}`, { cause });
    });
    // Name, value and description of a property come in any order.
    for (const property of text.replaceAll(/<!--.*?-->/gs, "").split("</property>")) {
      const [name, value] = [/<name>(.*?)<\/name>/s, /<value>(.*?)<\/value>/s].map((tag) => tag.exec(property)?.[1]);
      if (name !== undefined && value !== undefined) properties.set(name.trim(), value.trim());
    }
  }
  return properties;
}
