import {
  AUTOGEN,
  databasePath,
  FOREVER_MS,
  hasCode,
  isPrefixPath,
  type PolicyDatabase,
  policyState,
  splitBucket,
} from "@ringtide/common";
import type { CreateDatabase } from "../ast.ts";
import type { StatementContext } from "../context.ts";
import { applyChange, requireNoLoss, withDatabase } from "./changes.ts";
import {
  CONFLICT,
  invalid,
  matches,
  type PolicyValues,
  requireShardFits,
  requireValidName,
  shardDurationOf,
  valuesOf,
} from "./options.ts";
import { refuseForSites, ttlStatement } from "./sites.ts";

/** Creates a database with its default policy, unless it exists. */
export function createDatabase(statement: CreateDatabase, context: StatementContext): Promise<void> {
  if (statement.name === "") throw invalid("invalid name");
  return context.caller.node.sessions.shared.inTime(new DatabaseCreation(statement, context).run());
}

class DatabaseCreation {
  readonly #context: StatementContext;
  readonly #name: string;
  readonly #policy: string;
  readonly #path: string;
  readonly #hasOptions: boolean;
  readonly #values: PolicyValues;
  /** True for the forms that release 0.4.0 accepted. They never conflict, and change no existing duration. */
  readonly #isBasic: boolean;

  constructor({ name, policy, options }: CreateDatabase, context: StatementContext) {
    this.#context = context;
    this.#name = name;
    this.#policy = policy || AUTOGEN;
    this.#path = databasePath(name, policy);
    this.#hasOptions = options !== undefined;
    this.#values = valuesOf(options ?? {});
    const { ttlMs = FOREVER_MS, replication = 1 } = this.#values;
    this.#isBasic = ttlMs === FOREVER_MS && replication === 1;
  }

  async run(): Promise<void> {
    const { caller, text } = this.#context;
    const { sessions, cluster } = caller.node;
    const mayInsert = sessions.mayInsert(caller.principal, this.#path);
    // Telegraf sends this at every start, so it must not depend on the meta leader.
    if (!this.#hasOptions && mayInsert && cluster.metaState.storageGroupOf(this.#path) !== undefined) return;
    if (!this.#isBasic || !mayInsert)
      await sessions.require(caller.principal, [{ privilege: "SET_STORAGE_GROUP", path: this.#path }], text);
    if (!this.#isBasic) {
      requireValidName(this.#name);
      requireValidName(this.#policy);
      refuseForSites({ database: this.#name, policy: this.#policy }, ttlStatement, this.#context);
    }
    if (splitBucket(this.#name).database !== this.#name) return this.#createStorageGroup();
    await withDatabase(this.#name, this.#context, (database) => this.#attempt(database));
  }

  async #attempt(database: PolicyDatabase | undefined): Promise<boolean> {
    const existing = database?.policies.find(({ name }) => name === this.#policy);
    if (database !== undefined && !this.#hasOptions) {
      if (existing?.storageGroups.length === 0) await this.#createStorageGroup();
      return true;
    }
    if (this.#mayDeclare(database)) return this.#declare(database);
    const defaultPolicy = database?.defaultPolicy ?? AUTOGEN;
    const isSame = defaultPolicy === this.#policy && existing !== undefined && matches(existing, this.#values);
    if (!isSame && !this.#isBasic) throw invalid(CONFLICT);
    if (existing === undefined || existing.storageGroups.length === 0) await this.#createStorageGroup();
    if (defaultPolicy !== this.#policy)
      this.#context.warn(
        `the default retention policy is still ${defaultPolicy}: name ${this.#policy} in writes and queries, or use ALTER RETENTION POLICY with DEFAULT`,
      );
    else if (!isSame && existing?.isDeclared)
      this.#context.warn(
        `the retention policy ${this.#policy} keeps its options: use ALTER RETENTION POLICY to change them`,
      );
    return true;
  }

  /** True if the statement may choose the default policy. It must not hide what was written to the current one. */
  #mayDeclare(database: PolicyDatabase | undefined): boolean {
    if (policyState(database) === "declared") return false;
    if (this.#isBasic && !this.#may("SET_STORAGE_GROUP") && !this.#mayCreateAsWriter) return false;
    const current = database?.policies.find(({ name }) => name === database.defaultPolicy);
    if (current === undefined || current.storageGroups.length === 0) return true;
    return current.name === this.#policy && !this.#isBasic;
  }

  async #declare(database: PolicyDatabase | undefined): Promise<boolean> {
    const existing = database?.policies.find(({ name }) => name === this.#policy);
    const isByWriter = this.#isBasic && !this.#may("SET_STORAGE_GROUP");
    // A writer must not lift `default_ttl` with DURATION INF.
    const keepsTtl = isByWriter || (this.#isBasic && existing !== undefined);
    const values = keepsTtl ? { ...this.#values, ttlMs: undefined } : this.#values;
    requireShardFits(values);
    if (existing !== undefined) await requireNoLoss(existing, values, CONFLICT, this.#context);
    const keptTtlMs = existing === undefined ? this.#context.caller.node.cluster.expiry.defaultTtlMs : existing.ttlMs;
    // After the same statement, programs of release 0.4.0 expect their points at the path of the database.
    const isAliased = database === undefined && this.#isBasic && this.#policy !== AUTOGEN;
    const change = {
      ...values,
      path: existing?.paths[0] ?? this.#path,
      shardDurationMs: shardDurationOf(values.shardDurationMs, values.ttlMs ?? keptTtlMs),
      isDefault: true,
      ...(isAliased && { isAliased }),
      scope: "database",
      expected: policyState(database),
    } as const;
    const isApplied = await applyChange(change, this.#context, isByWriter);
    if (isApplied && isAliased) this.#warnOfGrants();
    return isApplied;
  }

  #warnOfGrants(): void {
    const { access } = this.#context.caller.node.cluster.metaState;
    const path = databasePath(this.#name);
    const grants = [
      ...access.users.flatMap((user) => access.grantsTo("user", user)),
      ...access.roles.flatMap((role) => access.grantsTo("role", role)),
    ];
    if (grants.some((grant) => isPrefixPath(path, grant.path)))
      this.#context.warn(`the existing grants on ${path} also apply to the retention policy ${this.#policy}`);
  }

  #may(privilege: "SET_STORAGE_GROUP" | "INSERT_TIMESERIES"): boolean {
    const { principal, node } = this.#context.caller;
    return node.sessions.may(
      principal,
      [this.#path, databasePath(this.#name)].map((path) => ({ privilege, path })),
    );
  }

  /** A user who may insert into a database could also create it by inserting. */
  get #mayCreateAsWriter(): boolean {
    return this.#context.host.config.enableAutoCreateSchema && this.#may("INSERT_TIMESERIES");
  }

  /** Creates an implicit policy, as release 0.4.0 did. */
  async #createStorageGroup(): Promise<void> {
    const { host, caller } = this.#context;
    const { sessions, cluster } = caller.node;
    const mayInsert = sessions.mayInsert(caller.principal, this.#path);
    if (mayInsert && cluster.metaState.storageGroupOf(this.#path) !== undefined) return;
    try {
      if (mayInsert && host.config.enableAutoCreateSchema) await cluster.data.createStorageGroupFor(this.#path, true);
      else await this.#context.perform({ kind: "createStorageGroup", path: this.#path });
    } catch (error) {
      if (!hasCode(error, "STORAGE_GROUP_EXISTS")) throw error;
    }
  }
}
