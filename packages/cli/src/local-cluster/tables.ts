import { mkdirSync } from "node:fs";
import { RingtideError, sleep } from "@ringtide/common";
import { holdingClock, removeFileSync } from "@ringtide/common/node";
import { TABLES_PROGRAM } from "../installation.ts";
import { READY, TABLES_PORT } from "../tables/flags.ts";
import { HOST, READY_MS, STOP_MS } from "./local-cluster.ts";
import { choosePort } from "./ports.ts";
import { endNode, isNodeRunning, logTail, POLL_MS, readLog, spawnProgram } from "./processes.ts";
import { type LocalClusterState, portOf, writeState } from "./state.ts";

/** Starts the tables gateway of a running cluster, unless it already runs on that port, and waits until it listens. */
export async function startTables(state: LocalClusterState, port: number | undefined): Promise<LocalClusterState> {
  const { directory, nodes, tables: previous } = state;
  const previousPort = previous && Number(portOf(previous.address));
  if (previous !== undefined && isNodeRunning(previous)) {
    if (port === undefined || port === previousPort) return state;
    await endNode(previous, "SIGTERM", STOP_MS);
  }
  const address = `${HOST}:${port ?? (await choosePort(previousPort ?? TABLES_PORT))}`;
  const files = `${directory}/files`;
  const logFile = `${directory}/tables.log`;
  mkdirSync(files, { recursive: true });
  // The log of an earlier start would say that the gateway is ready.
  removeFileSync(logFile);
  const args = ["-h", nodes.map(({ rpc }) => rpc).join(), "--listen", address, "--files", files];
  const tlsFlag = `--tls-ca=${nodes[0]?.authorities ?? ""}`;
  const tables = { ...spawnProgram({ logFile, dataDirectory: files }, [TABLES_PROGRAM, ...args, tlsFlag]), address };
  writeState({ ...state, tables });
  const deadlineMs = holdingClock.monotonicMs() + READY_MS;
  while (!readLog(logFile).includes(READY)) {
    if (!isNodeRunning(tables) || holdingClock.monotonicMs() > deadlineMs) {
      await endNode(tables, "SIGKILL", STOP_MS);
      throw new RingtideError("SETUP_FAILED", `the nodes run, but tables.sh did not start:\n${logTail(logFile)}`);
    }
    await sleep(holdingClock, POLL_MS);
  }
  return { ...state, tables };
}
