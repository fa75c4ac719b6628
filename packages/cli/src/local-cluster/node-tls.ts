import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { loadConfig } from "@ringtide/common";
import { readTls, type ToolTls } from "@ringtide/common/node";
import { HOME } from "../installation.ts";
import type { LocalNode } from "./state.ts";

/**
 * Returns the CA file of a node that requires TLS, according to the configuration that it starts with. Returns "" if
 * TLS is not required, or if the configuration is invalid, which the node itself reports.
 */
export function authoritiesFile(flags: Readonly<Record<string, string>>, nodeHome: string): string {
  const [clusterFile, engineFile] = [
    `${HOME}/conf/ringtide-cluster.properties`,
    `${HOME}/conf/ringtide-engine.properties`,
  ];
  try {
    const [clusterText, engineText] = [readFileSync(clusterFile, "utf8"), readFileSync(engineFile, "utf8")];
    const { config } = loadConfig({ clusterText, engineText, clusterFile, engineFile, flags });
    return config.tls === "required" ? resolve(nodeHome, config.tlsAuthorities) : "";
  } catch {
    return "";
  }
}

/** Returns the TLS settings for a node. For a node started by an earlier version, RINGTIDE_TLS_CA applies. */
export function tlsTo({ authorities }: LocalNode): ToolTls {
  if (authorities === "") return undefined;
  return readTls({ tls: false, tlsUnverified: false, tlsCa: authorities });
}
