import { databasePath, RingtideError } from "@ringtide/common";
import { disjointRanges, type TimeRange } from "./ranges.ts";
import type { ImportOptions, Report } from "./report.ts";
import { identifier, refusalOf, type Server } from "./server.ts";

export interface Policy {
  readonly database: string;
  readonly name: string;
  /** The duration that applies in Ringtide, or Infinity. */
  readonly durationSeconds: number;
  /** Creates the policy in Ringtide. Undefined if it existed before this run. */
  readonly creation: string | undefined;
}

/** Copies everything but the points. It never changes an object that Ringtide already has. */
export class Schema {
  readonly #options: ImportOptions;
  readonly #report: Report;
  /** The storage groups of the policies so far. */
  readonly #paths = new Set<string>();

  constructor(options: ImportOptions, report: Report) {
    this.#options = options;
    this.#report = report;
  }

  async databases(): Promise<readonly string[]> {
    const { source, databases } = this.#options;
    const all = await source.column("SHOW DATABASES", "name");
    const unknown = databases.find((name) => !all.includes(name));
    if (unknown !== undefined)
      throw new RingtideError("REQUEST_INVALID", `InfluxDB has no database ${unknown}; it has: ${all.join(", ")}`);
    return all.filter((name) => (databases.length === 0 ? name !== "_internal" : databases.includes(name)));
  }

  /** The default policy comes first, and is created together with its database, so that no interruption separates them. */
  async policies(database: string): Promise<readonly Policy[]> {
    const { source, target } = this.#options;
    const exists = (await target.column("SHOW DATABASES", "name")).includes(database);
    const existing = exists ? await listPolicies(target, database) : [];
    const wanted = await listPolicies(source, database);
    if (wanted.length === 0) this.#report.warn(`the database ${database} is skipped: it has no retention policy`);
    return wanted.map(({ name, duration, seconds, settings, isDefault, writeLimits }, i): Policy => {
      const policy = `RETENTION POLICY ${identifier(name)} ON ${identifier(database)}`;
      const present = existing.find((other) => other.name === name);
      this.#reserve(databasePath(database, name));
      for (const limit of writeLimits)
        this.#report.warn(`${database}.${name}: ${limit} is not copied, so Ringtide accepts points beyond it`);
      if (exists && isDefault && present?.isDefault !== true)
        this.#report.fail(`${database} has another default policy in Ringtide; to change it: ALTER ${policy} DEFAULT`);
      if (present !== undefined && present.seconds !== seconds)
        this.#report[present.seconds < seconds ? "fail" : "warn"](
          `${database}.${name} keeps its duration of ${present.duration} in Ringtide; to change it: ALTER ${policy} DURATION ${duration}`,
        );
      if (present !== undefined) return { database, name, durationSeconds: present.seconds, creation: undefined };
      const creation =
        exists || i > 0
          ? `CREATE ${policy} ${settings}`
          : `CREATE DATABASE ${identifier(database)} WITH ${settings} NAME ${identifier(name)}`;
      return { database, name, durationSeconds: seconds, creation };
    });
  }

  #reserve(path: string): void {
    if (this.#paths.has(path))
      throw new RingtideError("REQUEST_INVALID", `two databases would be mixed in ${path}: choose one with --database`);
    this.#paths.add(path);
  }

  /** Returns the periods in which InfluxDB has shards of the policy, within --since and --until. */
  async shardRanges({ database, name }: Policy): Promise<readonly TimeRange[]> {
    const { source, since = -Infinity, until = Infinity } = this.#options;
    const shards = (await source.rows("SHOW SHARD GROUPS", ["database", "retention_policy", "start_time", "end_time"]))
      .filter((row) => row.database === database && row.retention_policy === name)
      .map((row) => ({
        from: Math.max(since, Date.parse(row.start_time) / 1000),
        to: Math.min(until, Date.parse(row.end_time) / 1000),
      }));
    return disjointRanges(shards.filter(({ from, to }) => from < to));
  }

  async create(statement: string): Promise<void> {
    const { target, isDryRun, say } = this.#options;
    if (!isDryRun) await target.execute(statement, (warning) => this.#report.warn(warning));
    this.#report.statements.push(statement);
    say(`${isDryRun ? "would run" : "ran"}: ${statement}`);
  }

  async copyContinuousQueries(databases: readonly string[]): Promise<void> {
    const wanted = await listContinuousQueries(this.#options.source, databases);
    const existing = wanted.length === 0 ? [] : await listContinuousQueries(this.#options.target, databases);
    for (const { database, name, text } of wanted) {
      const present = existing.find((other) => other.database === database && other.name === name);
      const subject = `the continuous query ${name} on ${database}`;
      try {
        if (present === undefined) await this.create(text);
        else if (present.text !== text) this.#report.warn(`${subject} keeps its different definition in Ringtide`);
      } catch (error) {
        this.#report.fail(`${subject} was not created: ${refusalOf(error)}`);
      }
    }
  }

  /** InfluxDB does not reveal passwords, so users can only be listed. */
  async listUsers(databases: readonly string[]): Promise<void> {
    const { source, target } = this.#options;
    const users = await source.rows("SHOW USERS", ["user", "admin"]);
    // The import needs no privilege to list Ringtide's users. Without it, all of InfluxDB's are reported.
    const existing = await target.column("SHOW USERS", "user").catch((): readonly string[] => []);
    for (const { user: name, admin } of users) {
      if (existing.includes(name)) continue;
      const user = identifier(name);
      const grants = (await source.rows(`SHOW GRANTS FOR ${user}`, ["database", "privilege"]))
        .filter(({ database, privilege }) => databases.includes(database) && privilege !== "NO PRIVILEGES")
        .map(({ database, privilege }) => `GRANT ${privilege} ON ${identifier(database)} TO ${user}`);
      const creation = `CREATE USER ${user} WITH PASSWORD <password>${admin === "true" ? " WITH ALL PRIVILEGES" : ""}`;
      this.#report.users.push({ name, statements: [creation, ...grants] });
    }
  }

  async listSubscriptions(databases: readonly string[]): Promise<void> {
    for (const { seriesName, name } of await this.#options.source.rows("SHOW SUBSCRIPTIONS", ["name"]))
      if (databases.includes(seriesName))
        this.#report.warn(`the subscription ${name} on ${seriesName} is not copied: Ringtide has no subscriptions`);
  }
}

async function listPolicies(server: Server, database: string) {
  const columns = ["name", "duration", "shardGroupDuration", "replicaN", "default"] as const;
  const rows = await server.rows(`SHOW RETENTION POLICIES ON ${identifier(database)}`, columns, database);
  const policies = rows.map((row) => {
    // InfluxDB has had write limits since version 1.12.
    const { name, duration, shardGroupDuration, replicaN, futureWriteLimit = "0s", pastWriteLimit = "0s" } = row;
    const writeLimits = Object.entries({ FUTURE: futureWriteLimit, PAST: pastWriteLimit })
      .filter(([, limit]) => limit !== "0s")
      .map(([side, limit]) => `${side} LIMIT ${durationLiteral(limit)}`);
    const seconds = secondsOf(duration) || Infinity;
    const literal = seconds === Infinity ? "INF" : durationLiteral(duration);
    const settings = `DURATION ${literal} REPLICATION ${replicaN} SHARD DURATION ${durationLiteral(shardGroupDuration)}`;
    return { name, duration: literal, seconds, settings, writeLimits, isDefault: row.default === "true" };
  });
  return policies.sort((a, b) => Number(b.isDefault) - Number(a.isDefault));
}

/** Parses a duration as Go prints it, such as `168h0m0s`. */
function secondsOf(duration: string): number {
  const [, hours = 0, minutes = 0, seconds = 0] = /^(?:(\d+)h)?(?:(\d+)m)?([\d.]+)s$/.exec(duration) ?? [];
  return Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds);
}

/** InfluxQL prints fractions of a second, but does not parse them. */
function durationLiteral(duration: string): string {
  return duration.includes(".") ? `${Math.round(secondsOf(duration) * 1000)}ms` : duration.replace(/h0m0s$/, "h");
}

async function listContinuousQueries(server: Server, databases: readonly string[]) {
  return (await server.rows("SHOW CONTINUOUS QUERIES", ["name", "query"]))
    .filter(({ seriesName }) => databases.includes(seriesName))
    .map(({ seriesName, name, query }) => ({ database: seriesName, name, text: query }));
}
