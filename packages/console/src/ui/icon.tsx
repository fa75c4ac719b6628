import type { JSX } from "preact";

/** Strokes on a grid of 24 by 24. */
const PATHS = {
  overview: "M3 12h4l3-8 4 16 3-8h4",
  cluster:
    "M9 5a3 3 0 1 0 6 0 3 3 0 1 0-6 0M2 18a3 3 0 1 0 6 0 3 3 0 1 0-6 0M16 18a3 3 0 1 0 6 0 3 3 0 1 0-6 0M10.5 8l-4 7M13.5 8l4 7M8 18h8",
  explorer: "M4 4v16h16M8 15l4-5 3 3 5-7",
  dashboards: "M4 4h6v9H4zM14 4h6v4h-6zM4 17h6v3H4zM14 12h6v8h-6z",
  alerts: "M4 17h16l-2-3v-4a6 6 0 0 0-12 0v4zM10 21h4",
  sql: "M5 7l5 5-5 5M13 18h7",
  queries: "M3 12a9 9 0 1 0 18 0 9 9 0 1 0-18 0M12 7v5l3 2",
  tasks: "M3 6l2 2 3-4M3 16l2 2 3-4M12 7h9M12 17h9",
  deletions: "M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13M10 11v5M14 11v5",
  import: "M12 15V4M7 9l5-5 5 5M5 20h14",
  connect: "M9 3v5M15 3v5M6 8h12v3a6 6 0 0 1-12 0zM12 17v4",
  good: "M3 12a9 9 0 1 0 18 0 9 9 0 1 0-18 0M8 12l3 3 5-6",
  warning: "M12 4l9 16H3zM12 10v4M12 17v.1",
  info: "M3 12a9 9 0 1 0 18 0 9 9 0 1 0-18 0M12 11v5M12 8v.1",
  check: "M5 12l5 5 9-10",
  copy: "M9 9h11v11H9zM5 15H4V4h11v1",
  close: "M6 6l12 12M18 6L6 18",
  plus: "M12 5v14M5 12h14",
  edit: "M4 20l1-5L16 4l4 4L9 19zM13 7l4 4",
  table: "M4 5h16v14H4zM4 10h16M10 5v14",
  bars: "M6 20v-7M12 20V4M18 20V9",
  xy: "M4 4v16h16M9 15v.1M12 11v.1M15 13v.1M18 7v.1",
  screen: "M3 5h18v11H3zM8 20h8M12 16v4",
  play: "M7 4l13 8-13 8z",
  stop: "M6 6h12v12H6z",
  download: "M12 4v11M7 11l5 5 5-5M5 20h14",
  link: "M10 14l4-4M9 10l-4 4a3.5 3.5 0 0 0 5 5l4-4M15 14l4-4a3.5 3.5 0 0 0-5-5l-4 4",
  search: "M4 11a7 7 0 1 0 14 0 7 7 0 1 0-14 0M16 16l5 5",
  left: "M15 6l-6 6 6 6",
  right: "M9 6l6 6-6 6",
  down: "M6 9l6 6 6-6",
  zoomIn: "M4 11a7 7 0 1 0 14 0 7 7 0 1 0-14 0M16 16l5 5M8 11h6M11 8v6",
  zoomOut: "M4 11a7 7 0 1 0 14 0 7 7 0 1 0-14 0M16 16l5 5M8 11h6",
  history: "M4 12a8 8 0 1 0 3-6.2L4 8M4 4v4h4M12 8v4l3 2",
  refresh: "M20 12a8 8 0 1 1-3-6.2L20 8M20 4v4h-4",
  tag: "M3 4h8l10 10-7 7L3 11zM7.5 8.5v.1",
  database: "M4 6c0-4 16-4 16 0s-16 4-16 0v12c0 4 16 4 16 0V6M4 12c0 4 16 4 16 0",
  text: "M5 6h14M12 6v13",
} as const;

export type IconName = keyof typeof PATHS;

/** A decoration. The text next to it, or the label of its button, has the meaning. */
export function Icon({ name }: { readonly name: IconName }): JSX.Element {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
