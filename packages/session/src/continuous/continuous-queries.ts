import { MAX_CONTINUOUS_SQL_LENGTH, type NodeStatus, requireFeature } from "@ringtide/cluster";
import { type RequestId, RingtideError, saltOf } from "@ringtide/common";
import type { ResultSet } from "@ringtide/query";
import { fixedTargets } from "@ringtide/sql";
import { MAX_TIME, MIN_TIME } from "@ringtide/tsfile";
import { namedTwice } from "../into/targets.ts";
import type { SessionServiceOptions } from "../options.ts";
import type { Session } from "../session.ts";
import { Definitions } from "./definition.ts";
import { Runner, type RunnerParts } from "./runner.ts";
import { showContinuous } from "./show.ts";
import { type ContinuousState, statesOf } from "./states.ts";

/** Creates, drops and shows continuous queries, and runs those of this node. */
export class ContinuousQueries {
  readonly #options: SessionServiceOptions;
  readonly #definitions: Definitions;
  readonly #runner: Runner;

  constructor(options: SessionServiceOptions, parts: Omit<RunnerParts, "definitions">, quotesKeywords: boolean) {
    this.#options = options;
    this.#definitions = new Definitions({ precision: options.precision, quotesKeywords });
    this.#runner = new Runner(options, { ...parts, definitions: this.#definitions });
    options.cluster.whileRunning(this.#runner);
  }

  async create(session: Session, request: RequestId | undefined, name: string, sql: string): Promise<number> {
    const { cluster } = this.#options;
    if (sql.length > MAX_CONTINUOUS_SQL_LENGTH)
      throw new RingtideError(
        "SQL_SEMANTIC",
        `the continuous query has ${sql.length} characters, ${MAX_CONTINUOUS_SQL_LENGTH} are allowed: use wildcards`,
      );
    await requireFeature(cluster, "continuousQueries", "continuous queries can be created");
    await cluster.time.known;
    if (cluster.time.agreedMs === undefined)
      throw new RingtideError("NO_LEADER", "this node has not yet heard from a majority what time it is");
    const { principal, dialect, zone } = session;
    const created = String(cluster.time.nowTicks());
    const order = { name, sql, dialect: dialect.name, zone, user: principal.name, created };
    const definition = this.#definitions.of(order);
    if (definition instanceof RingtideError) throw definition;
    const { schedule, statement } = definition;
    const twice = fixedTargets(statement.body.into).find((path, at, all) => all.indexOf(path) < at);
    if (twice !== undefined) throw namedTwice(twice);
    if (schedule.rangeOf(schedule.first).start < MIN_TIME || schedule.first > MAX_TIME)
      throw new RingtideError("TIME_OUT_OF_RANGE", "the first run would read times beyond signed 64 bits");
    const salt = saltOf(principal.credential ?? "");
    return (await cluster.coordinator.writeMeta(request, { kind: "createContinuousQuery", order, salt })).affected;
  }

  async drop(request: RequestId | undefined, name: string): Promise<number> {
    const { cluster } = this.#options;
    await requireFeature(cluster, "continuousQueries", "continuous queries can be dropped");
    return (await cluster.coordinator.writeMeta(request, { kind: "dropContinuousQuery", name })).affected;
  }

  /** Queries name paths. So a user sees those of others only if he looks after them, or after the cluster. */
  async show(session: Session): Promise<ResultSet> {
    const { cluster, precision } = this.#options;
    const { metaState } = cluster;
    const asksNodes = session.dialect.name === "ringtide" && metaState.continuousQueries.length > 0;
    const states = await this.states(asksNodes ? (await cluster.clusterStatus()).values() : []);
    const { name } = session.principal;
    const seesAll = metaState.access.may(name, "MONITOR") || metaState.access.may(name, "DROP_CONTINUOUS_QUERY");
    const own = new Set(
      metaState.continuousQueries.flatMap(({ order, isOrphan }) =>
        order.user === name && !isOrphan ? order.name : [],
      ),
    );
    return showContinuous(seesAll ? states : states.filter((state) => own.has(state.name)), session, precision);
  }

  /** How all of them are doing, by the meta state of this node and by what the nodes have told. */
  states(statuses: Iterable<NodeStatus | undefined>): Promise<readonly ContinuousState[]> {
    return statesOf(this.#options, this.#definitions, statuses);
  }

  stop(): void {
    this.#runner.stop();
  }
}
