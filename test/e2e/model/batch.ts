import { join } from "node:path";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { forEachConcurrently } from "@ringtide/common";
import { eventually } from "@ringtide/testkit/testing";
import { onTestFinished } from "vitest";
import { flagsOf } from "../../smoke/support/programs.ts";
import { restoreCluster } from "../../support/backups.ts";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { runScript } from "../../support/scripts.ts";
import { InfluxClient } from "../influxql/support.ts";
import { startGateway } from "../tables/support.ts";
import {
  checkCluster,
  checkContinuousQuery,
  checkExport,
  checkQueries,
  checkSql,
  checkSyncTarget,
  checkTables,
  createContinuousQuery,
  queryNameOf,
} from "./checks.ts";
import { type Cluster, recordsOf } from "./database.ts";
import { type Coverage, History } from "./history.ts";
import { createDatabase, runRandomStep } from "./steps.ts";

const STEPS_PER_ROUND = 9;
const CONCURRENT_HISTORIES = 25;

interface BatchOptions {
  readonly seeds: readonly number[];
  readonly nodes: number;
  /** After each round of steps, the copies are updated and compared. */
  readonly rounds: number;
  readonly coverage: Coverage;
}

async function open(starting: Promise<LocalClusterState>): Promise<Cluster> {
  const state = await starting;
  onTestFinished(() => endTestCluster(state));
  const session = await connect({ addresses: rpcAddresses(state), ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  return { state, session };
}

export const REPORTED_GUESS = "histories that ended at a wrong guess of UNDO, which it reported";

/** Runs histories that share their clusters and each run of a program. Throws an error that lists those that fail. */
export async function runBatch({ seeds, nodes, rounds, coverage }: BatchOptions): Promise<readonly History[]> {
  const [source, target] = await Promise.all([open(startTestCluster({ nodes })), open(startTestCluster({ nodes: 1 }))]);
  const histories = seeds.map((seed) => new History(seed, source, coverage));
  const batch = new Batch(source, histories);

  await batch.eachHistory(createDatabase);
  for (let round = 1; round <= rounds; round++) {
    const isFirstOrLast = round === 1 || round === rounds;
    await batch.eachHistory(async (history) => {
      history.log.push(`round ${round}`);
      for (let step = 1; step <= STEPS_PER_ROUND; step++) {
        await runRandomStep(history);
        // A replay stops at the step that goes wrong.
        if (seeds.length === 1 || step === STEPS_PER_ROUND) await checkSql(history);
      }
      if (isFirstOrLast) await checkQueries(history);
    });
    if (round === 2) await source.session.execute("FULL MERGE");
    // The expensive comparisons skip rounds. The queries end first, or the restored cluster would keep running them.
    if (isFirstOrLast) await batch.continuousQueries();
    const comparisons = [batch.sync(target)];
    if (isFirstOrLast) comparisons.push(batch.export());
    if (round === rounds) comparisons.push(batch.tables(), batch.restore());
    await Promise.all(comparisons);
  }

  const failures = histories.flatMap(({ seed, failure, isFailureReported, log }) => {
    if (isFailureReported) {
      coverage.add(REPORTED_GUESS);
      return [];
    }
    const replay = `SEED=${seed} SEEDS=1 NODES=${nodes} npm run test:e2e -- e2e/model`;
    return failure === undefined ? [] : [`seed ${seed}: ${failure}\nreplay: ${replay}\n${log.join("\n")}`];
  });
  failures.push(...batch.failures);
  if (failures.length > 0) throw new Error(`${failures.length} failures\n\n${failures.join("\n\n")}`);
  return histories;
}

class Batch {
  /** Of programs. The comparisons still run, to show which seed is the cause. */
  readonly failures: string[] = [];
  readonly #source: Cluster;
  readonly #histories: readonly History[];
  readonly #address: string;
  readonly #directory: string;

  constructor(source: Cluster, histories: readonly History[]) {
    this.#source = source;
    this.#histories = histories;
    this.#address = rpcAddresses(source.state)[0] as string;
    this.#directory = source.state.directory;
  }

  /** A history ends at its first failure, and the others continue. */
  eachHistory(
    work: (history: History) => Promise<unknown>,
    histories = this.#histories,
    lanes = CONCURRENT_HISTORIES,
  ): Promise<void> {
    const running = histories.filter(({ failure }) => failure === undefined);
    return forEachConcurrently(running, lanes, async (history) => {
      await work(history).catch((error: unknown) => {
        history.failure ??= String(error);
      });
    });
  }

  /** Runs a program, and adds what it says about each database to that history. */
  async #run(script: string, args: readonly string[]): Promise<void> {
    const { code, out, err } = await runScript(script, args);
    const lines = `${out}${err}`.split("\n");
    for (const { log, database, failure } of this.#histories)
      if (failure === undefined) log.push(script, ...lines.filter((line) => line.includes(database.name)));
    if (code !== 0) this.failures.push(`${script} exited with ${code}: ${out}${err}`);
  }

  async continuousQueries(): Promise<void> {
    await this.eachHistory(createContinuousQuery);
    const waiting = new Set(this.#histories);
    await eventually("the continuous queries have run", async () => {
      const queries = await recordsOf(this.#source.session, "SHOW CONTINUOUS QUERIES");
      await this.eachHistory(async (history) => {
        const query = queries.find((one) => String(one["cq name"]).endsWith(queryNameOf(history)));
        if (!query?.["last window"] && query?.["state"] !== "standing still") return;
        waiting.delete(history);
        history.log.push(`last error of the continuous query: ${String(query["last error"])}`);
        await checkContinuousQuery(history, this.#source);
      }, Array.from(waiting));
      return waiting.values().every(({ failure }) => failure !== undefined);
    });
  }

  async tables(): Promise<void> {
    const gateway = await startGateway([this.#address]);
    try {
      const client = await gateway.connect();
      await this.eachHistory((history) => checkTables(history, client), this.#histories, 1);
    } finally {
      await gateway.stop();
    }
  }

  async sync(target: Cluster): Promise<void> {
    const flags = flagsOf({
      home: this.#directory,
      data_dirs: this.#source.state.nodes[0]?.dataDirectory ?? "",
      server_ip: "127.0.0.1",
      server_port: addressOf(target.state.nodes[0]?.sync ?? "").port,
    });
    await this.#run("start-sync-client.sh", [...flags, "--once"]);
    await this.eachHistory((history) => checkSyncTarget(history, target));
  }

  async export(): Promise<void> {
    for (const [kind, histories] of Map.groupBy(this.#histories, ({ exportKind }) => exportKind)) {
      const lake = join(this.#directory, kind);
      const flags = kind === "archive" ? ["--archive"] : [];
      await this.#run("export-parquet.sh", [lake, "-h", this.#address, "-t", `root.${kind}*`, ...flags]);
      await this.eachHistory((history) => checkExport(history, lake), histories);
    }
  }

  /** Restores a new cluster. Then drops the databases there, and restores them into the running cluster. */
  async restore(): Promise<void> {
    const store = join(this.#directory, "backups");
    await this.#run("backup.sh", ["--to", store, "-h", this.#address]);
    const restored = await open(restoreCluster({ nodes: 1, words: ["--from", store] }));
    await this.eachHistory(async (history) => {
      await checkCluster(history, "restore", restored, history.model.visible);
      const { name } = history.database;
      await new InfluxClient(restored.state, name).series(`DROP DATABASE ${name}`);
    });

    const restoreInto = async (path: string, histories: readonly History[]): Promise<void> => {
      await this.#run("restore.sh", ["--from", store, "--into", rpcAddresses(restored.state).join(), "-sg", path]);
      // TTLs are not restored, so expired points become visible.
      await this.eachHistory(
        (history) => checkCluster(history, "restore --into", restored, history.model.stored),
        histories,
      );
    };
    // The program takes one path, so only the first database is restored by its name.
    const [first, ...others] = this.#histories;
    if (first !== undefined) await restoreInto(`root.${first.database.name}`, [first]);
    if (others.length > 0) await restoreInto("root", others);
  }
}
