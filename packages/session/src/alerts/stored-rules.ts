import type { ClusterApi, ContinuousDefinition } from "@ringtide/cluster";
import { asRingtideError, assert, type Precision, RingtideError, ticksOf } from "@ringtide/common";
import { parseStored } from "@ringtide/sql";
import { followedPaths } from "../access/followed-paths.ts";
import type { Guard } from "../access/guard.ts";
import { textsOf } from "../access/needs.ts";
import type { RunTimes } from "../continuous/schedule.ts";
import { DIALECTS } from "../dialects/index.ts";
import { upgradedDefinition } from "../stored-texts.ts";
import { Rule } from "./definition.ts";

export interface ParsedRule {
  /** An error if this node cannot parse the rule, for example because it lacks the time zone. */
  readonly rule: Rule | RingtideError;
  readonly every: bigint;
  readonly schedule: RunTimes;
}

/** A rule that cannot be parsed has runs too, so that it reports its failure. */
const FALLBACK_EVERY_MS = 60_000;

/** Parses the text of each stored rule once. */
export class StoredRules {
  readonly #cluster: ClusterApi;
  readonly #guard: Guard;
  readonly #precision: Precision;
  readonly #parsed = new WeakMap<ContinuousDefinition, ParsedRule>();
  /** By the rule as it is written. */
  readonly #following = new WeakMap<Rule, Rule>();

  constructor(cluster: ClusterApi, guard: Guard, precision: Precision) {
    this.#guard = guard;
    this.#cluster = cluster;
    this.#precision = precision;
  }

  /** Returns the rule as it runs. It stays the same object until a default policy or a privilege changes its paths. */
  watching(order: ContinuousDefinition): Rule | RingtideError {
    const { rule } = this.of(order);
    return rule instanceof RingtideError ? rule : this.withDefaultPolicies(rule, order.user);
  }

  /** Adds the paths in default retention policies that the rule follows if this user owns it. */
  withDefaultPolicies(rule: Rule, user: string): Rule {
    const added = followedPaths(this.#cluster.metaState, this.#guard, user, textsOf(rule.statement.paths));
    if (added.length === 0) return rule;
    let following = this.#following.get(rule);
    if (following?.followedPaths.join() !== added.join()) {
      following = rule.following(added);
      this.#following.set(rule, following);
    }
    return following;
  }

  of(order: ContinuousDefinition): ParsedRule {
    let parsed = this.#parsed.get(order);
    if (parsed === undefined) {
      const rule = this.#parse(upgradedDefinition(order, true, this.#precision));
      const every =
        rule instanceof RingtideError ? ticksOf(FALLBACK_EVERY_MS, this.#precision) : rule.statement.everyTicks;
      parsed = { rule, every, schedule: multiplesOf(every, BigInt(order.created)) };
      this.#parsed.set(order, parsed);
    }
    return parsed;
  }

  #parse({ sql, zone, resolvesQuotedNames, valueNames }: ContinuousDefinition): Rule | RingtideError {
    try {
      const syntax = { ...DIALECTS.ringtide.syntax, resolvesQuotedNames: resolvesQuotedNames === true };
      const statement = parseStored(sql, { precision: this.#precision, zone, syntax }, true);
      assert(statement.kind === "createAlert", "the text of an alert rule is a CREATE ALERT statement");
      return new Rule(statement, sql, valueNames);
    } catch (error) {
      return asRingtideError(error);
    }
  }
}

function multiplesOf(every: bigint, created: bigint): RunTimes {
  const upTo = (time: bigint): bigint => time - (time % every);
  return {
    first: upTo(created) + every,
    upTo,
    after: (time) => upTo(time) + every,
    runsBetween: (from, to) => Number((to - from) / every),
  };
}
