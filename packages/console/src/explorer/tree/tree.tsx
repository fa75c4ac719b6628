import type { JSX } from "preact";

export interface SeriesTreeProps {
  /** The CSS color of each drawn series, by its full path as SQL spells it. */
  readonly chosen: ReadonlyMap<string, string>;
  /** "Draw all" passes every match up to a few hundred, and the page applies its own limit. */
  readonly onToggle: (paths: readonly string[], isChosen: boolean) => void;
}

/** The explorer's left pane. It fills the height of its parent, and scrolls inside. */
export function SeriesTree(_: SeriesTreeProps): JSX.Element {
  return <div class="series-tree" />;
}
