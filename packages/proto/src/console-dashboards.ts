/* Saved dashboards, and the console's calls for them. */

/** The meta state stores this JSON and users export it, so its property names are part of a format. */
export interface Dashboard {
  /** 1 to 100 characters. The dashboards of one owner have different names. */
  readonly name: string;
  readonly range: DashboardRange;
  /** At most 24. */
  readonly panels: readonly Panel[];
}

/** A period that ends now, one of the calendar, or a fixed half-open one in milliseconds since 1970. All numbers are integers. */
export type DashboardRange =
  | { readonly lastMs: number }
  | { readonly calendar: CalendarRange }
  | { readonly fromMs: number; readonly toMs: number };

/** In the time zone of the viewer. All but `yesterday` end now. Saving one requires the feature `dashboardCharts`. */
export type CalendarRange = "today" | "yesterday" | "thisMonth" | "thisYear";

export interface Panel {
  /** At most 100 characters. */
  readonly title: string;
  /** Saving `bars` or `xy` requires the feature `dashboardCharts`. */
  readonly kind: "plot" | "bars" | "xy" | "value" | "table";
  /** One statement that only reads, of at most 8,000 characters. */
  readonly sql: string;
  readonly isWide?: boolean;
  readonly lines?: "auto" | "lines" | "steps";
  /** Replaces the units of the series. At most 20 characters. */
  readonly unit?: string;
  /** 0 to 10. */
  readonly decimals?: number;
  /** A value below `low` or above `high` is marked. */
  readonly low?: number;
  readonly high?: number;
  /** An older value is marked as stale. 0 means never. */
  readonly staleAfterMs?: number;
}

export interface SavedDashboard {
  /** Matches `[\w-]{1,40}`. The browser chooses it at random, so that a repeated request creates no second dashboard. */
  readonly id: string;
  /** Grows with each change, and is never reused. */
  readonly revision: number;
  /** The user who created it, or root once that user is dropped. */
  readonly owner: string;
  readonly changedBy: string;
  readonly changedMs: number;
  readonly dashboard: Dashboard;
  /** The version of SQL that the panels are written in. Without it, they have the meaning that 0.6.0 gave them. */
  readonly sqlVersion?: number;
  /** The panels that could not keep the meaning of an earlier release. The next save removes them from this list. */
  readonly changes?: readonly PanelChange[];
}

export interface PanelChange {
  /** Counts from 1. */
  readonly panel: number;
  readonly change: string;
}

/** The JSON of Export and Import. Releases up to 0.6.0 exported no `sqlVersion`. */
export type DashboardFile = Dashboard & Pick<SavedDashboard, "sqlVersion">;

/** The response to `GET console/dashboard?id=ID`, which may fail with DASHBOARD_NOT_FOUND, and to a save. */
export interface ConsoleDashboard extends SavedDashboard {
  /** True for the owner and for users with MAINTAIN. Others can save a copy. */
  readonly mayChange: boolean;
  /** The number of panels that are left out, because the user may not run them. Always 0 with `mayChange`. */
  readonly hiddenPanels: number;
}

/** The response to `GET console/dashboards`: those that the user may see, sorted by name. */
export interface ConsoleDashboards {
  readonly dashboards: readonly ConsoleDashboard[];
}

/** The body of `POST console/delete-dashboard`. If the stored revision differs, the error is DASHBOARD_CONFLICT. */
export interface DashboardRevision {
  readonly id: string;
  readonly revision: number;
}

/**
 * The body of `POST console/save-dashboard`. Revision 0 creates a dashboard. Further errors are DASHBOARD_NOT_FOUND if it
 * was deleted, DASHBOARD_EXISTS for its name, and DASHBOARD_INVALID, which says what is wrong with any imported JSON.
 */
export interface DashboardSave extends DashboardRevision {
  /** In the console's call, a `sqlVersion` below the current one asks for a rewrite of the panels. */
  readonly dashboard: DashboardFile;
}

/** The body of `POST console/panel`. The panel need not be saved. */
export interface PanelRequest extends Pick<Panel, "kind" | "sql"> {
  readonly range: DashboardRange;
  readonly zone: string;
}

type PanelRow = readonly (string | number | boolean | null)[];

/** Columns and rows are those of `/sql` with `format=json`. */
export interface PanelResult {
  readonly columns: readonly { readonly name: string; readonly type: string }[];
  /**
   * A value panel gets rows like those of SELECT LAST instead: time, name, value and type. So does a table or bar chart
   * with too many columns.
   */
  readonly rows: readonly PanelRow[];
  /**
   * Set if such rows were computed, and have the newest value of each column and key. It says what their times are:
   * those of points, of time windows, or the starts of other periods. An aggregate of the whole range has no time.
   */
  readonly computedFrom?: "points" | "windows" | "periods";
  /** The number of columns after the time that say what a row is about: its device, tags or group. */
  readonly keyColumns?: number;
  /** The number of rows of the whole result, if a table has only the newest ones, and the newest of each series. */
  readonly totalRows?: number;
  /** For a plot of points: rows with the last value of each series before the range. */
  readonly before: readonly PanelRow[];
  /** By the index of the column. */
  readonly units: readonly (string | null)[];
  /** For rows like those of SELECT LAST: the units by the index of the row. */
  readonly rowUnits?: readonly (string | null)[];
  /** The cluster's time. */
  readonly nowMs: number;
  /** The half-open range that was read, in ticks as decimal numbers. Absent if the statement has none. */
  readonly range?: { readonly from: string; readonly to: string };
  /** Set if the rows are the time windows of GROUP BY. */
  readonly windows?: ResultWindows;
  /** True if the statement has time bounds of its own, which replace the dashboard's range. */
  readonly hasOwnRange: boolean;
  /** The time of the newest point of the series that the statement reads. Absent for a range that is in the past. */
  readonly newestMs?: number;
  /** Of those series, the one whose last point is the oldest. Only for a panel that lists no times or ages. */
  readonly oldest?: { readonly series: string; readonly timeMs: number };
  /** True if a condition or LIMIT may have removed points after the last row, whose values then do not hold. */
  readonly mayEndEarly?: boolean;
  /** True if a plot had too many points, so that the rows have only the extremes and ends of short windows, or for `xy` a sample. */
  readonly isReduced: boolean;
  /** True if rows or columns beyond a limit are missing. The first note then says so. */
  readonly isTruncated: boolean;
  readonly notes: readonly string[];
}

/** Describes the time windows of a result. All times and lengths are ticks, as decimal numbers. */
export interface ResultWindows {
  /** The usual length of a window, or the step of windows that overlap. Calendar windows are a little longer or shorter. */
  readonly length: string;
  /** True if the time of a row is the end of its window, instead of the start. */
  readonly isLabeledByEnd: boolean;
  /** Set if the range starts inside a window. The rows before a time then lack their earlier points. */
  readonly partialStart?: { readonly rowsBefore: string; readonly countedFrom: string };
  /** Set if the range ends inside a window. Without `countedUntil`, these windows have not ended yet. */
  readonly partialEnd?: { readonly rowsFrom: string; readonly countedUntil?: string };
}

/** The body of `POST console/windows`, which describes the windows of a result of `/sql`. The statement is not run. */
export interface WindowsRequest {
  readonly sql: string;
  readonly zone: string;
  /** How long ago the statement ran, which gives the value of its `now()`. */
  readonly ageMs: number;
}

export type WindowsResponse = Pick<PanelResult, "windows">;

/** The body of `POST console/units`, which gives other plots the units of panels. The statement is not run. */
export interface UnitsRequest {
  readonly sql: string;
  /** At most 200 columns of the result, or series of SELECT LAST. */
  readonly names: readonly string[];
}

export interface ResultUnits {
  /** By the index of the name. */
  readonly units: readonly (string | null)[];
}
