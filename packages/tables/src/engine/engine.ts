/* Runs a statement: parses and routes it, resolves its tables, rewrites it, and streams DuckDB's result. */
import type { DuckDBConnection, DuckDBPreparedStatement } from "@duckdb/node-api";
import { fail, SqlError, SqlState, unsupported } from "../base/errors.ts";
import type { BoundStatement, ResultColumn, Settings } from "../base/executor.ts";
import { CATALOG_NAME } from "../base/names.ts";
import type { Table } from "../base/tables.ts";
import { tokenize } from "../base/tokens.ts";
import { applyDialect, type DialectResult } from "../dialect/dialect.ts";
import { OVERFLOW_NOTICE } from "../dialect/numbers.ts";
import { fullScan, planScans } from "../pushdown/plan.ts";
import { parse, print } from "../syntax/parse.ts";
import { call, type Expression, type Select, type TableRef, walk } from "../syntax/tree.ts";
import { decodeParameter } from "../values/parameters.ts";
import { rowEncoder } from "../values/rows.ts";
import { type Zone, zoneNamed } from "../values/times.ts";
import { castSuffix, oidOf, TYPES, typeFromDuckDB, type ValueType } from "../values/types.ts";
import { toSqlError } from "./errors.ts";
import { planLines, withoutExplain } from "./explain.ts";
import type { CallGateway, EngineCall, EngineOutcome, EngineReply, EngineRequest, RouteRequest } from "./messages.ts";
import { literal, parameterTypes, placeholder, substitute } from "./parameters.ts";
import { checkArguments, expressionOf, paramsOf, refuseUnbound } from "./query-arguments.ts";
import { type Mention, nameOf, referenceOf, route } from "./routing.ts";
import { checkScanCount, type PlannedScan, SCAN_PREFIX, Scans } from "./scans.ts";
import { substituteSettings } from "./settings.ts";
import { readColumn } from "./vectors.ts";

type Bindings = BoundStatement["parameters"];
type Column = ValueType & { readonly name: string };

const PLAN_COLUMN: Column = { name: "QUERY PLAN", scalar: TYPES.text, isArray: false };
const MAX_COLUMNS = 1664;
const MAX_CACHED_CHARACTERS = 2_000_000;

export class Engine {
  readonly #connection: DuckDBConnection;
  readonly #zone: Zone;
  readonly #call: CallGateway;
  readonly #scans: Scans;
  #cache = { values: new Map<string, unknown>(), characters: 0 };
  #sql = "";
  #dialect: DialectResult = { names: [], notices: new Set() };
  #tables: Table[] = [];
  /** The gateway's error, which would lose its SQLSTATE on the way through DuckDB. */
  #failure: SqlError | undefined;

  constructor(connection: DuckDBConnection, timeZone: string, exchange: (call: EngineCall) => EngineReply) {
    this.#connection = connection;
    this.#zone = zoneNamed(timeZone);
    this.#call = (request) => {
      const reply = exchange(request);
      if (reply.kind === "reply") return reply.value as never;
      this.#failure = new SqlError(reply.state, reply.message, reply.details);
      throw this.#failure;
    };
    this.#scans = new Scans(connection, this.#call);
  }

  /** Rejects only if the database has become unusable. */
  async run(request: EngineRequest | RouteRequest): Promise<EngineOutcome> {
    this.#failure = undefined;
    try {
      return await this.#run(request);
    } catch (error) {
      // An internal error invalidates the database. The process must then end before it gets another statement.
      await this.#firstRow("SELECT 1");
      const { state, message, details } = this.#failure ?? toSqlError(error, this.#sql);
      return { kind: "error", state, message, details };
    } finally {
      this.#scans.use([]);
    }
  }

  async #run({ kind, statement }: EngineRequest | RouteRequest): Promise<EngineOutcome> {
    this.#sql = withoutExplain(statement.sql);
    const isExplain = this.#sql !== statement.sql;
    const select = await this.#parse();
    const mentions = select && route(select, this.#sql);
    if (!select || !mentions) return { kind: "catalog" };
    if (kind === "route") return { kind: "done" };
    checkScanCount(mentions.length);
    substituteSettings(select, statement.settings.values);
    const bindings = kind === "execute" ? statement.parameters : undefined;
    const oids = [...statement.parameterTypes];
    this.#tables = [];
    for (const [table, node] of mentions.entries()) {
      node.table = table;
      const params = await this.#takeParams(node, oids, bindings);
      this.#tables.push(this.#call({ kind: "resolve", table, reference: { ...referenceOf(node), ...params } }));
    }
    const types = await this.#cached(["parameters", this.#sql, this.#tables, oids], () =>
      parameterTypes(select, oids, (probe) => this.#probe(probe)),
    );
    const columnsWith = async (values: readonly Expression[]) => {
      const sql = await this.#compile(substitute(select, (index) => values[index] as Expression));
      return this.#prepared(sql, (prepared) => (isExplain ? [PLAN_COLUMN] : columnsOf(prepared, this.#dialect.names)));
    };
    const describe = () =>
      this.#cached(["columns", statement.sql, this.#tables, types], () => columnsWith(types.map(placeholder)));
    if (kind === "describe") {
      const columns = (await describe()).map(resultColumn);
      return { kind: "described", description: { parameterTypes: types.map(oidOf), columns } };
    }
    const values = types.map((type, index) => boundValue(statement.parameters, index, type));
    // Values can change DuckDB's types, so the description decides. There is none if, say, a format is a parameter.
    const columns = await describe().catch(() => columnsWith(values));
    const bound = substitute(select, (index) => values[index] as Expression);
    // Within a transaction, pushdown and the query see the same now().
    await this.#firstRow("BEGIN");
    try {
      const sql = await this.#compile(bound, statement.settings);
      await (isExplain ? this.#explain(sql) : this.#execute(sql, columns, statement));
    } finally {
      await this.#firstRow("ROLLBACK");
    }
    return { kind: "done" };
  }

  /**
   * Removes the values from a call of `ringtide()`, and evaluates them. The types that it infers for their parameters go
   * into `oids`. `bindings` is undefined before Bind.
   */
  async #takeParams(node: Mention, oids: number[], bindings?: Bindings): Promise<{ params?: string }> {
    const given = node.type === "TABLE_FUNCTION" ? node.function.arguments.splice(1) : [];
    if (given.length === 0) return {};
    if (checkArguments(given) && bindings === undefined) refuseUnbound();
    const select = await this.#selectOf(given.map(expressionOf));
    const types = await parameterTypes(select, oids, (probe) => this.#probe(probe));
    const bound = substitute(select, (index) => {
      const type = types[index] as ValueType;
      oids[index] = oidOf(type);
      return boundValue(bindings ?? [], index, type);
    });
    applyDialect(bound, this.#sql, new Map());
    return { params: await paramsOf(given, bound.node.select_list, (expressions) => this.#evaluate(expressions)) };
  }

  /** Undefined for a statement on the catalog whose syntax DuckDB does not know. */
  async #parse(): Promise<Select | undefined> {
    try {
      return structuredClone(await this.#cached(this.#sql, () => parse(this.#connection, this.#sql)));
    } catch (error) {
      if (tokenize(this.#sql).some(({ kind, text }) => kind !== "string" && CATALOG_NAME.test(text))) return undefined;
      if (!/\b(from|join)\s+root\./i.test(this.#sql)) throw error;
      const hint = "To read a path, write FROM ringtide('SELECT ... FROM root.path').";
      throw new SqlError(SqlState.undefinedTable, "a path is not a table", { hint });
    }
  }

  /** Rewrites the tree in place, assigns the table functions, and returns DuckDB's SQL. */
  async #compile(select: Select, settings?: Settings): Promise<string> {
    const tables = new Map<TableRef, Table>();
    walk(select, {
      table: (node) => {
        if ("table" in node) tables.set(node, this.#tables[node.table as number] as Table);
      },
    });
    this.#dialect = applyDialect(select, this.#sql, tables);
    const evaluate = (expressions: Expression[]) => this.#evaluate(expressions);
    const plans = settings?.pushdown ? await planScans(select.node, tables, evaluate, settings.timeZone) : undefined;
    const planned: PlannedScan[] = [];
    walk(select, {
      table(node) {
        const table = tables.get(node);
        if (!table) return undefined;
        const mention = node as Required<Mention>;
        const scan = call(SCAN_PREFIX + planned.length);
        planned.push({ ...(plans?.get(node) ?? fullScan(table)), table, tableNumber: mention.table });
        const alias = node.alias || (node.type === "BASE_TABLE" ? node.table_name : nameOf(mention));
        return { ...node, type: "TABLE_FUNCTION", function: scan, alias };
      },
    });
    this.#scans.use(planned);
    return this.#cached(select, () => print(this.#connection, select));
  }

  async #selectOf(expressions: Expression[]): Promise<Select & { node: { select_list: Expression[] } }> {
    const { node } = await this.#cached("SELECT 1", () => parse(this.#connection, "SELECT 1"));
    return { node: { ...node, select_list: expressions } };
  }

  async #evaluate(expressions: Expression[]): Promise<(string | null)[]> {
    const select = await this.#selectOf(expressions);
    return this.#firstRow(await this.#cached(select, () => print(this.#connection, select)));
  }

  /** Each call to DuckDB costs milliseconds, and clients repeat their statements. */
  async #cached<T>(inputs: unknown, compute: () => Promise<T>): Promise<T> {
    const key = JSON.stringify(inputs);
    if (this.#cache.values.has(key)) return this.#cache.values.get(key) as T;
    const value = await compute();
    this.#cache.values.set(key, value);
    this.#cache.characters += key.length + JSON.stringify(value).length;
    if (this.#cache.characters > MAX_CACHED_CHARACTERS) this.#cache = { values: new Map(), characters: 0 };
    return value;
  }

  async #probe(select: Select): Promise<(ValueType | undefined)[] | undefined> {
    try {
      return await this.#prepared(await this.#compile(select), (prepared) => {
        const types: (ValueType | undefined)[] = [];
        for (let at = 1; at <= prepared.parameterCount; at++) {
          if (!prepared.parameterTypeId(at)) continue;
          types[Number(prepared.parameterName(at).slice(1))] = typeFromDuckDB(prepared.parameterType(at));
        }
        return types;
      });
    } catch {
      // If no types fit, describing the statement reports the error.
      return undefined;
    }
  }

  async #explain(sql: string): Promise<void> {
    const [, json] = await this.#firstRow(`EXPLAIN (FORMAT json) ${sql}`);
    const lines = planLines(JSON.parse(json as string)[0], this.#scans.planned, this.#call);
    this.#call({ kind: "part", part: { kind: "columns", columns: [resultColumn(PLAN_COLUMN)] } });
    const encode = rowEncoder([PLAN_COLUMN], ["text"], this.#zone);
    for (const part of encode([(row) => lines[row]], lines.length)) this.#call({ kind: "part", part });
  }

  async #execute(sql: string, columns: readonly Column[], { formats }: BoundStatement): Promise<void> {
    const encode = rowEncoder(columns, formats, this.#zone);
    const stream = async (prepared: DuckDBPreparedStatement) => {
      const result = await prepared.stream();
      try {
        this.#call({ kind: "part", part: { kind: "columns", columns: columns.map(resultColumn) } });
        const notices = new Set(this.#dialect.notices);
        let mayOverflow = notices.delete(OVERFLOW_NOTICE);
        for (const text of notices) this.#call({ kind: "part", part: { kind: "notice", text } });
        for (;;) {
          const chunk = await result.fetchChunk();
          if (!chunk?.rowCount) return;
          const readers = columns.map((_, index) => readColumn(chunk, index));
          if (mayOverflow && readers.some((read, index) => hasInfinity(columns[index], read, chunk.rowCount))) {
            this.#call({ kind: "part", part: { kind: "notice", text: OVERFLOW_NOTICE } });
            mayOverflow = false;
          }
          for (const part of encode(readers, chunk.rowCount)) this.#call({ kind: "part", part });
          chunk.reset();
        }
      } finally {
        result.closeSync();
      }
    };
    await this.#prepared(sql, (prepared) => {
      const casts = columns.map((column, index) => castSuffix(prepared.columnType(index), column));
      const list = casts.map((suffix, index) => `#${index + 1}${suffix}`).join(", ");
      return casts.some(Boolean) ? this.#prepared(`SELECT ${list} FROM (${sql})`, stream) : stream(prepared);
    });
  }

  /** If the garbage collector destroyed a prepared statement during a scan, the process would deadlock. */
  async #prepared<T>(sql: string, use: (prepared: DuckDBPreparedStatement) => T | Promise<T>): Promise<T> {
    const prepared = await this.#connection.prepare(sql);
    try {
      return await use(prepared);
    } finally {
      prepared.destroySync();
    }
  }

  async #firstRow(sql: string): Promise<(string | null)[]> {
    const result = await this.#connection.run(sql);
    const row = result.rowCount > 0 ? result.getChunk(0).getRowValues(0) : [];
    result.closeSync();
    return row as (string | null)[];
  }
}

function boundValue(bindings: Bindings, index: number, type: ValueType): Expression {
  const parameter = bindings[index] ?? fail(SqlState.undefinedParameter, `$${index + 1} has no value`);
  return literal(decodeParameter(parameter, type, index + 1), type);
}

function columnsOf(prepared: DuckDBPreparedStatement, names: readonly string[]): Column[] {
  if (prepared.columnCount > MAX_COLUMNS) fail(SqlState.tooManyColumns, `the result exceeds ${MAX_COLUMNS} columns`);
  return Array.from({ length: prepared.columnCount }, (_, index) => {
    const name = (names.length === prepared.columnCount && names[index]) || prepared.columnName(index);
    const type = prepared.columnTypeId(index) ? typeFromDuckDB(prepared.columnType(index)) : undefined;
    return type ? { ...type, name } : unsupported(`the type of column "${name}"`, "Cast it to text or json.");
  });
}

function hasInfinity(column: Column | undefined, read: (row: number) => unknown, rows: number): boolean {
  if (column?.scalar !== TYPES.float8 && column?.scalar !== TYPES.float4) return false;
  for (let row = 0; row < rows; row++) if (Math.abs(Number(read(row))) === Infinity) return true;
  return false;
}

function resultColumn(column: Column): ResultColumn {
  const typeSize = column.isArray ? -1 : column.scalar.size;
  return { name: column.name, typeOid: oidOf(column), typeSize, typeModifier: -1 };
}
