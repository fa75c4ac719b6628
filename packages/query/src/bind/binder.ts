/*
 * Some meanings depend on the schema or the data, but an ordinary query must not pay a request for that. So the binder
 * first binds without facts. If the query then fails before its first row, it looks up what may explain the error.
 */

import { asRingtideError, hasCode } from "@ringtide/common";
import { isTimeName, type SelectStatement } from "@ringtide/sql";
import { type DialectRules, OWN_RULES, type QueryCluster, type QueryOptions, type QueryResult } from "../api.ts";
import { type BoundSelect, subqueryOf } from "../bound-select.ts";
import { Catalog } from "../coordinator/catalog.ts";
import type { RunPlan } from "../coordinator/fill.ts";
import type { QueryRun } from "../coordinator/reply.ts";
import { TooManyWindows } from "../plan/clock.ts";
import { assumingFlat, NestedDevices } from "../plan/devices.ts";
import { isExact } from "../series.ts";
import { withoutBuiltInItems } from "./built-in-columns.ts";
import { bindClauses } from "./clauses.ts";
import { completeStatement } from "./complete.ts";
import { mayEndEarly } from "./data-times.ts";
import { TypeChoice } from "./mixed-types.ts";
import { notFoundIn, parentsAmong } from "./parent-paths.ts";
import { pathsOf } from "./read-paths.ts";
import { isTypeError } from "./type-choice.ts";

/** What earlier attempts with the same series have shown. */
interface Facts {
  /** GROUP BY time() would have too many windows until now. */
  readonly endsAtLastPoint?: true;
  /** Replicas reject `min_value` and `max_value` of TEXT and BOOLEAN, so the coordinator must compute them from rows. */
  readonly computesHere?: true;
  /** Undefined until they were looked up. See `SeriesInput`. */
  readonly parentPaths?: ReadonlySet<string>;
}

export class Binder {
  readonly #cluster: QueryCluster;
  readonly #options: QueryOptions;
  readonly #rules: DialectRules;
  /** False for EXPLAIN, which IoTDB 0.12 does not have. */
  readonly #followsOldRules: boolean;
  #statement: SelectStatement;
  #types: TypeChoice;
  #facts: Facts = {};
  /** Whether the last attempt had `assumesFlat`, and whether that has failed. */
  #flat: "unused" | "assumed" | "failed" = "unused";
  #hasLearned = false;

  constructor(statement: SelectStatement, cluster: QueryCluster, options: QueryOptions, isExplained: boolean) {
    this.#cluster = cluster;
    this.#options = options;
    this.#rules = options.rules ?? OWN_RULES;
    this.#statement = statement;
    this.#types = new TypeChoice(statement, cluster, options);
    this.#followsOldRules = !isExplained && innermostOf(this.#types.select).shape !== "sets";
  }

  /** The statement as it is read now. */
  get statement(): SelectStatement {
    return this.#statement;
  }

  /** The query before `bind` completes it. Undefined if it depends on facts about the series. */
  get withoutFacts(): BoundSelect | undefined {
    return this.#hasLearned || this.#types.needsLookups ? undefined : this.#types.select;
  }

  /** The options for the run of the next attempt. */
  get options(): QueryOptions {
    const options = this.#facts.computesHere === true ? { ...this.#options, computesHere: true } : this.#options;
    if (this.#rules.mixedNumbers !== "exactByDevice") return options;
    // The statement decides, because the plans of levels and tags read by device too.
    const isByDevice = this.#followsOldRules && this.#types.select.shape === "devices";
    return { ...options, rules: { ...this.#rules, mixedNumbers: isByDevice ? "exact" : "rounded" } };
  }

  /** Binds the statement with the facts that are known. Its preliminary queries run through `runPlan`. */
  async bind(run: QueryRun, runPlan: RunPlan): Promise<BoundSelect> {
    if (this.#types.needsLookups) await this.#types.lookUp();
    const { select } = this.#types;
    // SLIMIT hides which paths have no match.
    if (this.#mayHaveParents && (select.columnLimit ?? select.columnOffset) !== undefined)
      await this.#learnParents(this.#exactPaths);
    const { parentPaths, endsAtLastPoint = false } = this.#facts;
    const { input } = select;
    const known =
      parentPaths !== undefined && input.of === "series" ? { ...select, input: { ...input, parentPaths } } : select;
    const flat = this.#flat === "failed" ? undefined : assumingFlat(known, this.#rules);
    if (flat !== undefined) this.#flat = "assumed";
    return await completeStatement(flat ?? known, { run, runPlan, endsAtLastPoint });
  }

  /** Binds another statement over the same series. */
  bindSimilar(statement: SelectStatement, run: QueryRun, runPlan: RunPlan): Promise<BoundSelect> {
    const select = this.#types.applyTo(bindClauses(statement, this.#options));
    return completeStatement(select, { run, runPlan, endsAtLastPoint: false });
  }

  /** Resolves if a new fact is worth another attempt. Otherwise it throws the error that the user should see. */
  async learnFrom(error: unknown): Promise<void> {
    const facts = this.#facts;
    this.#hasLearned = true;
    const { select } = this.#types;
    // A type error may come from a series of a nested device, which the condition does not name.
    if (this.#flat === "assumed" && (error instanceof NestedDevices || isTypeError(error))) {
      this.#flat = "failed";
      return;
    }
    if (error instanceof TooManyWindows && facts.endsAtLastPoint !== true && mayEndEarly(select, this.#options)) {
      this.#facts = { ...facts, endsAtLastPoint: true };
      return;
    }
    if (hasCode(error, "SQL_SEMANTIC") && facts.computesHere !== true && this.#ranksAnyType) {
      this.#facts = { ...facts, computesHere: true };
      return;
    }
    if (isTypeError(error)) {
      await this.#types.chooseOthers(error);
      this.#facts = {};
      return;
    }
    if (!hasCode(error, "PATH_NOT_FOUND")) throw error;
    if (this.#mayHaveParents && (await this.#learnParents(this.#exactPaths))) return;
    // In `SELECT time, s1`, a series of that name takes precedence over the time of the row.
    const hasTimeItem = this.#statement.items.some(({ expression }) => isTimeName(expression));
    const rest = hasTimeItem && lacksTimeSeries(error) ? withoutBuiltInItems(this.#statement, isTimeName) : undefined;
    if (rest === undefined) throw error;
    this.#statement = rest;
    this.#types = new TypeChoice(rest, this.#cluster, this.#options);
    this.#facts = {};
  }

  /** True if `learnFromColumns` may find a new fact. */
  get checksColumns(): boolean {
    return this.#mayHaveParents;
  }

  /** Returns true if the result lacks series that another attempt will find. */
  learnFromColumns(result: QueryResult): Promise<boolean> {
    return this.#learnParents(notFoundIn(result, this.#exactPaths));
  }

  /** Adds the notes on the series that the binder has left out. */
  annotate(result: QueryResult): QueryResult {
    return this.#types.annotate(result);
  }

  get #ranksAnyType(): boolean {
    if (!this.#rules.ranksAnyType || !this.#followsOldRules) return false;
    return this.#statement.items.some(
      ({ expression }) => expression.kind === "call" && ["min_value", "max_value"].includes(expression.function),
    );
  }

  get #mayHaveParents(): boolean {
    const selectsBelow = this.#rules.selectsBelow && this.#followsOldRules && this.#types.select.shape !== "devices";
    return selectsBelow && this.#facts.parentPaths === undefined;
  }

  get #exactPaths(): readonly string[] {
    return pathsOf(this.#types.select).filter(isExact);
  }

  async #learnParents(paths: readonly string[]): Promise<boolean> {
    const parentPaths = await Catalog.ask(this.#cluster, this.#options, (catalog) => parentsAmong(paths, catalog));
    this.#facts = { parentPaths };
    this.#hasLearned = true;
    return parentPaths.size > 0;
  }
}

function innermostOf(select: BoundSelect): BoundSelect {
  const inner = subqueryOf(select);
  return inner === undefined ? select : innermostOf(inner);
}

function lacksTimeSeries(error: unknown): boolean {
  return /\.time(?:stamp)?$/i.test(String(asRingtideError(error).details?.["paths"]));
}
