import { counted, durationText, type Precision } from "@ringtide/common";
import { fieldTypes, type Measurement, periodsOf } from "./fields.ts";
import { MeasurementCopy, type Pass } from "./measurement.ts";
import { type ImportOptions, type PolicyCounts, Report } from "./report.ts";
import { type Policy, Schema } from "./schema.ts";
import { identifier, refusalOf } from "./server.ts";

const ACTIVITIES: Readonly<Record<Pass, string>> = { survey: "counting", copy: "copying", verify: "comparing" };

/** Copies a running InfluxDB 1. The import keeps no state: each run finds its work by comparing the two databases. */
export async function importInfluxDb(options: ImportOptions): Promise<Report> {
  return new Import(options, await options.target.precision()).run();
}

class Import {
  readonly #options: ImportOptions;
  readonly #precision: Precision;
  readonly #report: Report;
  readonly #schema: Schema;
  readonly #policies = new Map<Policy, PolicyCounts>();
  readonly #incomplete = new Set<string>();

  constructor(options: ImportOptions, precision: Precision) {
    this.#options = options;
    this.#precision = precision;
    this.#report = new Report(options);
    this.#schema = new Schema(options, this.#report);
  }

  async run(): Promise<Report> {
    const schema = this.#schema;
    const databases = await schema.databases();
    await schema.listUsers(databases);
    await schema.listSubscriptions(databases);
    for (const database of databases) for (const policy of await schema.policies(database)) this.#add(policy);
    await this.#pass("survey");
    for (const [{ database, name, creation }, { expiredPoints }] of this.#policies) {
      if (expiredPoints > 0)
        this.#report.warn(
          `${database}.${name}: skipping ${counted(expiredPoints, "point")} beyond the policy's duration`,
        );
      if (creation !== undefined) await schema.create(creation);
    }
    if (!this.#options.isDryRun) {
      await this.#pass("copy");
      // This also repairs what the continuous queries of an earlier run computed while their input was incomplete.
      await this.#pass("verify");
    }
    // A new continuous query runs at once, so its input must be complete.
    if (this.#options.createsContinuousQueries) await schema.copyContinuousQueries(databases);
    return this.#report;
  }

  #add(policy: Policy): void {
    const counts: PolicyCounts = {
      database: policy.database,
      policy: policy.name,
      sourcePoints: 0,
      targetPoints: 0,
      missingPoints: 0,
      copiedPoints: 0,
      expiredPoints: 0,
    };
    this.#policies.set(policy, counts);
    this.#report.policies.push(counts);
  }

  async #pass(pass: Pass): Promise<void> {
    const options = this.#options;
    const report = this.#report;
    const { source, target } = options;
    const showProgress = this.#startProgress(pass);
    for (const counts of report.policies) Object.assign(counts, { sourcePoints: 0, targetPoints: 0, missingPoints: 0 });
    for (const [policy, counts] of this.#policies) {
      const shards = await this.#schema.shardRanges(policy);
      const existsInTarget = pass !== "survey" || policy.creation === undefined;
      for (const name of shards.length === 0 ? [] : await source.column("SHOW MEASUREMENTS", "name", policy.database)) {
        const measurement = measurementOf(policy, name);
        const targetTypes = async () => (existsInTarget ? fieldTypes(target, measurement) : new Map());
        const copy = new MeasurementCopy({
          options,
          report,
          precision: this.#precision,
          pass,
          measurement,
          durationSeconds: policy.durationSeconds,
          existsInTarget,
          counts,
          incomplete: this.#incomplete,
          onProgress: (pendingPoints) => showProgress(measurement, pendingPoints),
        });
        try {
          await copy.run(await periodsOf({ source, report, measurement, shards, targetTypes }));
        } catch (error) {
          report.fail(`${measurement.label}: ${refusalOf(error)}`);
        }
      }
    }
  }

  /** The counts of the previous pass tell how much work this one has. */
  #startProgress(pass: Pass): (measurement: Measurement, pendingPoints: number) => void {
    const total = (key: "sourcePoints" | "missingPoints" | "copiedPoints"): number =>
      this.#report.policies.reduce((sum, counts) => sum + counts[key], 0);
    const all = counted(total("sourcePoints"), "point");
    const missing = total("missingPoints");
    const startMs = performance.now();
    this.#options.say(
      pass === "copy"
        ? `Ringtide lacks ${missing.toLocaleString("en-US")} of ${all}`
        : `${ACTIVITIES[pass]} the points`,
    );
    return ({ label }, pendingPoints) =>
      this.#options.showProgress(() => {
        const done = (total("sourcePoints") + pendingPoints).toLocaleString("en-US");
        const copied = total("copiedPoints") + pendingPoints;
        const leftMs = ((performance.now() - startMs) * (missing - copied)) / copied;
        const left = pass === "copy" && copied > 0 && leftMs > 0 ? `, about ${durationText(leftMs)} left` : "";
        return `${ACTIVITIES[pass]}: ${done} ${pass === "survey" ? "points" : `of ${all}`}${left} (${label})`;
      });
  }
}

function measurementOf({ database, name: policy }: Policy, name: string): Measurement {
  const from = `FROM ${identifier(policy)}.${identifier(name)}`;
  return { database, policy, label: `${database}.${policy}.${name}`, from };
}
