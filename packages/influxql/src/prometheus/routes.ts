import { type Clock, memoryShares, Pacer, RingtideError } from "@ringtide/common";
import {
  type HttpRequest,
  type HttpResponse,
  prometheusDatabase,
  prometheusFailure,
  type Route,
  SnappyBody,
} from "@ringtide/http";
import { partitioned } from "@ringtide/query";
import type { Caller, EndpointHost } from "@ringtide/session";
import type { Context } from "../context.ts";
import { countFailure } from "../http/execution.ts";
import { ResponseMemory } from "../http/response-memory.ts";
import { StatementRun } from "../http/statement-run.ts";
import type { NamesCache } from "../names/index.ts";
import { type Selector, selectorsIn, selectorText } from "./read-request.ts";
import { ReadResponse } from "./read-response.ts";
import { metricQueries, testsOf } from "./select.ts";
import { MetricSeries } from "./series.ts";

/** The second path is that of InfluxDB 1.x. */
const PATHS = ["/api/v1/read", "/api/v1/prom/read"];
/** What Grafana asks first if it is pointed at a node. */
const PROMQL_PATHS = ["query", "query_range", "labels", "label/{name}/values", "series"];
const NO_PROMQL =
  "Ringtide does not evaluate PromQL: query a Prometheus that has this node's /api/v1/read as its remote_read";
/** As much as a statement of InfluxQL in a URL. It is decoded without a pause. */
const MAX_REQUEST_BYTES = 1024 * 1024;
const MAX_SHOWN_CHARACTERS = 1000;

interface ReadParts {
  readonly host: EndpointHost;
  /** Sets the timeouts of queries. */
  readonly statementClock: Clock;
  readonly names: NamesCache;
}

/** Returns the routes of Prometheus's remote read, and those that refuse its query API. */
export function remoteReadRoutes(parts: ReadParts): readonly Route<Caller>[] {
  const { host } = parts;
  const memory = new ResponseMemory({
    what: "remote read",
    advice: "select fewer series or a shorter range, or raise query_memory_bytes",
    maxResponseBytes: host.config.queryMemoryBytes,
    maxNodeBytes: memoryShares(host.config).queryBytes,
  });
  const reads = PATHS.map(
    (path): Route<Caller> => ({
      path,
      methods: ["POST"],
      takesSnappy: true,
      handle: (request: HttpRequest, caller: Caller) =>
        new RemoteRead(parts, request, caller, memory.account(caller.principal.name, request.signal)).answer(),
      errorResponse: (error, status) => {
        countFailure(host, error, "prometheus_read");
        return prometheusFailure(error, status);
      },
    }),
  );
  const refusals = PROMQL_PATHS.map(
    (path): Route<Caller> => ({
      path: `/api/v1/${path}`,
      methods: ["GET", "POST"],
      isUnlisted: true,
      handle: () => Promise.reject(new RingtideError("UNSUPPORTED", NO_PROMQL)),
      errorResponse: ({ code, message }, status) => ({
        status,
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ status: "error", errorType: "bad_data", error: `${message} (${code})` }),
      }),
    }),
  );
  return [...reads, ...refusals];
}

/** One request. Its response is complete or an error, because Prometheus could not tell that a part is missing. */
class RemoteRead {
  readonly #parts: ReadParts;
  readonly #request: HttpRequest;
  readonly #caller: Caller;
  readonly #hold: (bytes: number) => void;
  readonly #response = new ReadResponse();

  constructor(parts: ReadParts, request: HttpRequest, caller: Caller, hold: (bytes: number) => void) {
    this.#parts = parts;
    this.#request = request;
    this.#caller = caller;
    this.#hold = hold;
  }

  async answer(): Promise<HttpResponse> {
    const body = await SnappyBody.read(this.#request, MAX_REQUEST_BYTES, "use fewer or shorter matchers");
    try {
      for (const selector of selectorsIn(await body.decompress(this.#parts.host.clock))) await this.#run(selector);
    } catch (error) {
      this.#hold(0);
      throw error;
    }
    const block = this.#response.finish();
    // With a length, the server does not compress the body again.
    const headers = {
      "content-type": "application/x-protobuf",
      "content-encoding": "snappy",
      "content-length": String(block.length),
    };
    return { status: 200, headers, body: this.#whileHeld(block) };
  }

  /** Counts the memory of a response until the client has read it. */
  async *#whileHeld(block: Uint8Array): AsyncGenerator<Uint8Array> {
    try {
      yield block;
    } finally {
      this.#hold(0);
    }
  }

  async #run(selector: Selector): Promise<void> {
    const { host, statementClock, names } = this.#parts;
    const { node, principal } = this.#caller;
    const { sessions, cluster } = node;
    const { database, policy } = prometheusDatabase(this.#request);
    const sinceMs = host.calls.nowMs;
    const run = new StatementRun(
      `remote read ${selectorText(selector).slice(0, MAX_SHOWN_CHARACTERS).toWellFormed()}`,
      {
        clock: statementClock,
        pacer: new Pacer(host.clock),
        sessions,
        session: sessions.requestSession({ session: 0, principal, zone: "UTC" }),
        database,
        isShow: false,
        signal: this.#request.signal,
      },
    );
    const query: Context["query"] = (statement) => run.query(statement);
    try {
      await this.#read(selector, {
        database,
        policy,
        query,
        precision: cluster.record.precision,
        now: cluster.time.nowTicks(),
        names: names.namesOf(this.#caller, { database, policy, query }),
        pacer: run,
      });
      run.check();
      host.calls.done("query", sinceMs);
    } catch (error) {
      throw run.reason ?? error;
    } finally {
      run.end();
    }
  }

  async #read(selector: Selector, context: Context): Promise<void> {
    const { pacer } = context;
    const response = this.#response;
    let series: MetricSeries | undefined;
    const work = async <T>(steps: Generator<void, T>): Promise<T> => {
      for (let step = steps.next(); ; step = steps.next()) {
        this.#hold(response.sizeBytes + (series?.sizeBytes ?? 0));
        if (step.done === true) return step.value;
        if (pacer.isDue) await pacer.pace();
      }
    };
    // Version 3 has changed this. The result must be what the client would find in its own storage.
    const dotMatchesAll = !this.#request.header("user-agent")?.startsWith("Prometheus/2.");
    const tests = await work(testsOf(selector, dotMatchesAll));
    for await (const { metric, select } of metricQueries(selector, tests, context)) {
      series = new MetricSeries(metric, context.precision);
      for await (const batch of (await context.query(select)).batches) await work(series.add(partitioned(batch)));
      await work(response.addAll(series.all));
    }
    series = undefined;
    await work(response.endResult());
  }
}
