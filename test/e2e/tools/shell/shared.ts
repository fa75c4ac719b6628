import type { LocalClusterState } from "@ringtide/cli";
import type { Session } from "@ringtide/client";
import { type Finished, PROJECT, runScript } from "../../../support/scripts.ts";

/** A cluster of three nodes with some data, for all cases of the shell. */
export interface Shared {
  readonly cluster: LocalClusterState;
  /** Client port of the first node. */
  readonly port: string;
  readonly session: Session;
  /** Empty at first. Its name contains a space. */
  readonly directory: string;
}

export const SHELL = `'${PROJECT}/sbin/start-cli.sh'`;

/** The number of points in `root.long.sines`: more than can be buffered for a client that does not read. */
export const LONG_ROWS = 1_000_000;

/** Runs the shell without a terminal, with statements from -e or from `input`. */
export function shell({ port }: Shared, args: readonly string[], input: string | Uint8Array = ""): Promise<Finished> {
  return runScript("start-cli.sh", ["-p", port, ...args], { input });
}

export async function seriesBelow({ session }: Shared, path: string): Promise<string[]> {
  const rows = await (await session.execute(`SHOW TIMESERIES ${path}`)).toArray();
  return rows.map(({ values }) => String(values[0]));
}

export async function pointsBelow({ session }: Shared, path: string): Promise<number> {
  const rows = await (await session.execute(`SELECT count(*) FROM ${path}`)).toArray();
  return rows[0]?.values.reduce<number>((sum, value) => sum + Number(value), 0) ?? 0;
}
