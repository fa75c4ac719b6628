import { mistakeInTtl, parseTtl, TTL_FORMS } from "@ringtide/common";
import type { IToken, ParserMethod } from "chevrotain";
import type { ParseOptions, Place, Statement } from "../ast/ast.ts";
import { OWN_SYNTAX } from "../syntax.ts";
import { exactPathOf, placeOf } from "./operand.ts";
import { SubscriptionRules } from "./subscription-rules.ts";
import { Comma, DurationText, Equal, Fault, K, Minus, quote, RootPath, Word } from "./tokens.ts";

type Change = { readonly ttlMs?: number; readonly settings?: Readonly<Record<string, number>> };
/** A number, a duration or INF, as it was written. */
type Amount = { readonly text: string; readonly place: Place };
type TtlTarget = Pick<Extract<Statement, { kind: "setTtl" }>, "path" | "reach">;

const SETTINGS = [
  "TTL",
  "EXPIRE_SERIES",
  "SCHEMA_REPLICATION_FACTOR",
  "DATA_REPLICATION_FACTOR",
  "TIME_PARTITION_INTERVAL",
  "SCHEMA_REGION_GROUP_NUM",
  "DATA_REGION_GROUP_NUM",
];
const MAX_INT32 = 2 ** 31 - 1;
const UNIT_WORD = /^(?:ms|mo|[ywdhms]|(?:millisecond|second|sec|minute|min|hour|day|week|month|year)s?)$/i;

/** Grammar rules for creating and altering storage groups, and for TTLs. */
export class StorageGroupRules extends SubscriptionRules {
  protected readonly storageGroup: ParserMethod<[], void> = this.RULE("storageGroup", () => {
    this.CONSUME(K.STORAGE);
    this.CONSUME(K.GROUP);
  });

  protected readonly newStorageGroup: ParserMethod<[], Statement> = this.RULE("newStorageGroup", () => {
    this.SUBRULE(this.storageGroup);
    this.OPTION(() => this.CONSUME(K.TO));
    return this.SUBRULE(this.createdGroup, { ARGS: ["storage group"] });
  });

  protected readonly newDatabase: ParserMethod<[], Statement> = this.RULE("newDatabase", () => {
    this.CONSUME(K.DATABASE);
    return this.SUBRULE(this.createdGroup, { ARGS: ["database"] });
  });

  private readonly createdGroup: ParserMethod<[string], Statement> = this.RULE("createdGroup", (what: string) => {
    const path = this.CONSUME(RootPath);
    const change = this.OPTION(() => this.SUBRULE(this.groupSettings));
    return this.ACTION((): Statement => ({ kind: "createStorageGroup", path: exactPathOf(path, what), ...change }));
  });

  protected readonly alterStorageGroup: ParserMethod<[], Statement> = this.RULE("alterStorageGroup", () => {
    this.CONSUME(K.ALTER);
    this.OR([{ ALT: () => this.SUBRULE(this.storageGroup) }, { ALT: () => this.CONSUME(K.DATABASE) }]);
    const path = this.CONSUME(RootPath);
    const change = this.SUBRULE(this.groupSettings);
    return this.ACTION(
      (): Statement => ({ kind: "alterStorageGroup", path: exactPathOf(path, "database"), ...change }),
    );
  });

  private readonly groupSettings: ParserMethod<[], Change> = this.RULE("groupSettings", () => {
    const values = new Map<string, number>();
    this.CONSUME(K.WITH);
    this.SUBRULE(this.groupSetting, { ARGS: [values] });
    this.MANY(() => {
      this.OPTION(() => this.CONSUME(Comma));
      this.SUBRULE1(this.groupSetting, { ARGS: [values] });
    });
    const { TTL: ttlMs, ...settings } = Object.fromEntries(values);
    return { ...(ttlMs !== undefined && { ttlMs }), ...(Object.keys(settings).length > 0 && { settings }) };
  });

  private readonly groupSetting: ParserMethod<[Map<string, number>], void> = this.RULE(
    "groupSetting",
    (values: Map<string, number>) => {
      const key = this.CONSUME(Word);
      this.CONSUME(Equal);
      const value: Amount = this.OR([
        { ALT: () => this.SUBRULE(this.amount) },
        { ALT: () => amountOf(this.CONSUME(K.TRUE)) },
        { ALT: () => amountOf(this.CONSUME(K.FALSE)) },
      ]);
      this.ACTION(() => values.set(key.image.toUpperCase(), settingOf(key, value, this.options)));
    },
  );

  /** Follows SET. */
  protected readonly setTtl: ParserMethod<[], Statement> = this.RULE("setTtl", (): Statement => {
    this.CONSUME(K.TTL);
    this.CONSUME(K.TO);
    const target = this.SUBRULE(this.ttlPath);
    const amount = this.SUBRULE(this.amount);
    return this.ACTION((): Statement => ({ kind: "setTtl", ...target, ttlMs: ttlMsOf(amount, this.options) }));
  });

  private readonly amount: ParserMethod<[], Amount> = this.RULE("amount", () => {
    const amount: Amount = this.OR([
      { ALT: () => this.SUBRULE(this.number) as Amount },
      {
        ALT: () => {
          const minus = this.OPTION(() => this.CONSUME(Minus));
          const { text, place } = amountOf(this.CONSUME(DurationText));
          return { text: minus === undefined ? text : `-${text}`, place };
        },
      },
      { ALT: () => amountOf(this.CONSUME(K.INF)) },
    ]);
    this.ACTION(() => refuseSeparateUnit(this.LA(1)));
    return amount;
  });

  protected readonly unsetTtl: ParserMethod<[], Statement> = this.RULE("unsetTtl", (): Statement => {
    this.CONSUME(K.UNSET);
    this.CONSUME(K.TTL);
    this.OR([{ ALT: () => this.CONSUME(K.TO) }, { ALT: () => this.CONSUME(K.FROM) }]);
    return { kind: "setTtl", ...this.SUBRULE(this.ttlPath), ttlMs: undefined };
  });

  private readonly ttlPath: ParserMethod<[], TtlTarget> = this.RULE("ttlPath", () => {
    const token = this.CONSUME(RootPath);
    return this.ACTION((): TtlTarget => {
      const image = token.image.replace(/\.\*\*$/, "");
      // A bare `root` means all storage groups.
      const path = image.toLowerCase() === "root" ? "root" : exactPathOf({ ...token, image }, "database");
      const { ttlReach } = this.syntax;
      return { path, reach: image === token.image || ttlReach === "storage groups" ? ttlReach : "below" };
    });
  });
}

function amountOf(token: IToken): Amount {
  return { text: token.image, place: placeOf(token) };
}

/** Explains the mistake in `7 days`, which would otherwise get a generic syntax error. */
function refuseSeparateUnit(next: IToken): void {
  if (!UNIT_WORD.test(next.image)) return;
  const message =
    "write a duration as an integer and a unit without a space, such as 7d: the units are y, mo, w, d, h, m, s and ms";
  throw new Fault("SQL_SYNTAX", placeOf(next), message);
}

function ttlMsOf({ text, place }: Amount, { checksTimes, syntax = OWN_SYNTAX }: ParseOptions): number {
  const ttlMs = parseTtl(text);
  if (ttlMs === undefined) throw new Fault("SQL_SEMANTIC", place, `a TTL is ${TTL_FORMS}`);
  const mistake = checksTimes === true && syntax.checksNumericTimes ? mistakeInTtl(text) : undefined;
  if (mistake !== undefined) throw new Fault("SQL_SEMANTIC", place, mistake);
  return ttlMs;
}

function settingOf(key: IToken, value: Amount, options: ParseOptions): number {
  const name = key.image.toUpperCase();
  if (name === "TTL") return ttlMsOf(value, options);
  if (!SETTINGS.includes(name)) {
    const message = `a database has no setting ${quote(key.image)}: use one of ${SETTINGS.join(", ")}`;
    throw new Fault("SQL_SEMANTIC", placeOf(key), message, SETTINGS);
  }
  if (name === "EXPIRE_SERIES") {
    const number = ["false", "true"].indexOf(value.text.toLowerCase());
    if (number >= 0) return number;
    throw new Fault("SQL_SEMANTIC", value.place, `${name} takes true or false`);
  }
  const most = name === "TIME_PARTITION_INTERVAL" ? Number.MAX_SAFE_INTEGER : MAX_INT32;
  const number = /^\+?\d+$/.test(value.text) ? Number(value.text) : Number.NaN;
  if (number >= 1 && number <= most) return number;
  throw new Fault("SQL_SEMANTIC", value.place, `${name} takes a whole number from 1 to ${most}`);
}
