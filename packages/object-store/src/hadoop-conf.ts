import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { RingtideError } from "@ringtide/common";
import { type Environment, variableIn } from "./environment.ts";
import type { HdfsPlace } from "./hdfs-store.ts";

type Properties = ReadonlyMap<string, string>;

const DEFAULT_PORTS = { http: "9870", https: "9871" } as const;

/** Locates an HDFS directory, using the name nodes of the Hadoop configuration in HADOOP_CONF_DIR. */
export async function hdfsPlaceIn(host: string, folder: string, environment: Environment): Promise<HdfsPlace> {
  const properties = await propertiesIn(environment);
  const [, service = ""] =
    /^hdfs:\/\/([^/:]+)/.exec(host === "" ? (properties.get("fs.defaultFS") ?? "") : `hdfs://${host}`) ?? [];
  if (service === "")
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `hdfs://${folder} has no host: use hdfs://HOST${folder} or set HADOOP_CONF_DIR`,
    );
  return { name: `hdfs://${service}`, nameNodes: nameNodesOf(service, properties), folder };
}

/** Returns the name nodes' URLs. If a web address is unset or 0.0.0.0, the host of the RPC address is used. */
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

/** Returns the URL prefix for a bare path: Hadoop's default file system if configured, otherwise the local disk. */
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
    // A property's name, value and description may appear in any order.
    for (const property of text.replaceAll(/<!--.*?-->/gs, "").split("</property>")) {
      const [name, value] = [/<name>(.*?)<\/name>/s, /<value>(.*?)<\/value>/s].map((tag) => tag.exec(property)?.[1]);
      if (name !== undefined && value !== undefined) properties.set(name.trim(), value.trim());
    }
  }
  return properties;
}
