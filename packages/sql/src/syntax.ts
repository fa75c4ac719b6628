/** What the parser asks about how a statement is written. */
export interface Syntax {
  /** A backslash in a text is a character like others. */
  readonly keepsBackslashes: boolean;
  /** A quote inside of a text may have a backslash before it, in place of being doubled. */
  readonly escapesQuotes: boolean;
  /** Names may stand in back quotes. */
  readonly hasBackQuotes: boolean;
  /**
   * A name may stand in single or double quotes, with backslashes before quotes inside of it. Back quotes around such a
   * name only say that it is no text: `"a,b"` in back quotes is "a,b".
   */
  readonly namesKeepQuotes: boolean;
  /** A text in single quotes may be an item of SELECT. It is read as a name, with its quotes. */
  readonly selectsTexts: boolean;
  /** Names with signs, and those that look like numbers, need back quotes. */
  readonly quotesSigns: boolean;
  /** In expressions, `+ - * / %` end a name: `a-b` is a difference. Elsewhere they belong to names. */
  readonly signsEndNames: boolean;
  /** INSERT may name a column several times. */
  readonly allowsTwins: boolean;
  /** A year has 365 days, and times may be moved by months. */
  readonly yearsHaveDays: boolean;
  /** The days of a window follow the calendar: one may have 23 hours. */
  readonly followsCalendar: boolean;
  /** Every month may have 31 days: those that it lacks are its last day. */
  readonly allowsDay31: boolean;
  /**
   * What a path without `.**` means in SET TTL where no storage group is at or below it: the devices at and below it, that
   * one device, or nothing.
   */
  readonly ttlReach: "all" | "device" | "storage groups";
  /** A new series may have properties that mean nothing here. They are kept. */
  readonly takesAnySetting: boolean;
  readonly hasDisableAlign: boolean;
  /** TRACING SELECT gives the rows, and figures beside them. Elsewhere it means EXPLAIN ANALYZE SELECT. */
  readonly tracesRows: boolean;
  /** INTO refuses what IoTDB refuses in its form, such as placeholders beside aggregates. */
  readonly limitsInto: boolean;
  /** Whose defaults continuous queries have: ours, those of release 0.13, or those from 1.0 on. */
  readonly schedules: "own" | "earlier" | "later";
}

export const OWN_SYNTAX: Syntax = {
  keepsBackslashes: false,
  escapesQuotes: true,
  hasBackQuotes: true,
  namesKeepQuotes: false,
  selectsTexts: false,
  quotesSigns: false,
  signsEndNames: false,
  allowsTwins: false,
  yearsHaveDays: false,
  followsCalendar: true,
  allowsDay31: false,
  ttlReach: "all",
  takesAnySetting: false,
  hasDisableAlign: false,
  tracesRows: false,
  limitsInto: false,
  schedules: "own",
};
