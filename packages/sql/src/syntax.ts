/** The parser options that differ between Ringtide's dialect and those of the IoTDB releases. */
export interface Syntax {
  /** A backslash in a string is an ordinary character. */
  readonly keepsBackslashes: boolean;
  /** A quote inside a string may be escaped with a backslash instead of being doubled. */
  readonly escapesQuotes: boolean;
  /** Names may be backquoted. */
  readonly hasBackQuotes: boolean;
  /**
   * A name may be in single or double quotes, with inner quotes escaped by backslashes. Backquotes around such a name
   * only mark it as a name rather than a string: `"a,b"` in backquotes is "a,b".
   */
  readonly namesKeepQuotes: boolean;
  /** A single-quoted string may be a select item. It is read as a name that includes the quotes. */
  readonly selectsTexts: boolean;
  /** Names that contain special characters or look like numbers need backquotes. */
  readonly quotesSigns: boolean;
  /** In expressions, `+ - * / %` end a name, so `a-b` is a subtraction. Otherwise they are part of names. */
  readonly signsEndNames: boolean;
  /**
   * The catalog decides whether `a-b` is a name (see `findAmbiguousNames`). A text in double quotes that names a series is
   * refused, and so is `percentile(x, 0.95)`.
   */
  readonly refusesAmbiguity: boolean;
  /** INSERT may name a column several times. */
  readonly allowsTwins: boolean;
  /** A year is 365 days, and months may be added to a time. */
  readonly yearsHaveDays: boolean;
  /** Window durations use calendar days, so a day may have 23 or 25 hours. */
  readonly followsCalendar: boolean;
  /** Date and time functions, INTERVAL, calendar months in `now() - 1mo`, and WITH LOCAL TIME are accepted. */
  readonly hasLocalTime: boolean;
  /** Days up to 31 are accepted in any month, and are clamped to its last day. */
  readonly allowsDay31: boolean;
  /** A number in the place of a time is refused if it looks like a date, or like a time in another unit. */
  readonly checksNumericTimes: boolean;
  /**
   * What SET TTL applies to if the path has no `.**` and there is no storage group at or below it: the devices at and
   * below the path, only that device, or nothing.
   */
  readonly ttlReach: "all" | "device" | "storage groups";
  /** A new series may have unknown properties, which are stored but have no effect. */
  readonly takesAnySetting: boolean;
  readonly hasDisableAlign: boolean;
  readonly hasAlerts: boolean;
  readonly hasSubscriptions: boolean;
  /** A name in backquotes is a series in any expression, and a quoted name finds an alias. See `needsQuotedNames`. */
  readonly resolvesQuotedNames: boolean;
  /** Subqueries, `first`, `last`, `lag`, `time_shift`, and sorting or filtering the rows of tag groups are accepted. */
  readonly hasSubqueries: boolean;
  /** `count_if` counts runs of rows even without a second argument. */
  readonly alwaysCountsRuns: boolean;
  /** ALIGN BY TAGS without a level or a device as a key reads each set as one series. See `AlignByTags`. */
  readonly mixesSetDevices: boolean;
  /** DELETE FROM takes conditions on values, and several time ranges. */
  readonly deletesRows: boolean;
  /** GROUP BY takes values and episodes, and SELECT takes DISTINCT, and `time` and `device` beside aggregates. */
  readonly groupsByValues: boolean;
  /** TRACING SELECT returns the rows plus execution statistics. If false, it means EXPLAIN ANALYZE SELECT. */
  readonly tracesRows: boolean;
  /** INTO has IoTDB's restrictions, such as no placeholders with aggregates. */
  readonly limitsInto: boolean;
  /** The defaults for continuous queries: Ringtide's, those of IoTDB 0.13, or those of IoTDB 1.0 and later. */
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
  refusesAmbiguity: true,
  allowsTwins: false,
  yearsHaveDays: false,
  followsCalendar: true,
  hasLocalTime: true,
  allowsDay31: false,
  checksNumericTimes: true,
  ttlReach: "all",
  takesAnySetting: false,
  hasDisableAlign: false,
  hasAlerts: true,
  hasSubscriptions: true,
  resolvesQuotedNames: true,
  hasSubqueries: true,
  alwaysCountsRuns: false,
  mixesSetDevices: false,
  deletesRows: true,
  groupsByValues: true,
  tracesRows: false,
  limitsInto: false,
  schedules: "own",
};
