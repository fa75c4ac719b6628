import { createContext } from "preact";
import { useContext, useEffect, useRef } from "preact/hooks";
import { type Polled, usePoll } from "../../api/poll.ts";
import { type Filter, nodesOf, PAGE } from "./listings.ts";

/** What the user has opened and typed. It outlasts the page, but not the user's login. */
export interface Memory {
  readonly user: string;
  /** The number of children that a node shows, where the user has chosen that. 0 if it is closed. */
  readonly shown: Map<string, number>;
  filter: Filter;
  /** The series that were last drawn or clicked. Any other drawn series comes from a link. */
  known: ReadonlySet<string>;
  /** The series of the last link. The tree lists them even if they are beyond the shown part of a level. */
  linked: readonly string[];
  /** The series whose row is scrolled into view when it appears. */
  scrollTo: string | undefined;
}

/** Each open node costs a query. */
const MAX_LINKED = 10;

function emptyMemory(user: string): Memory {
  return { user, shown: new Map(), filter: { text: "", tags: [] }, known: new Set(), linked: [], scrollTo: undefined };
}

let memory: Memory | undefined;

export function memoryOf(user: string): Memory {
  if (memory?.user !== user) memory = emptyMemory(user);
  return memory;
}

/** Opens the nodes above the drawn series that the user has not chosen in the tree. */
export function openLinked(tree: Memory, drawn: readonly string[]): void {
  const linked = drawn.filter((path) => !tree.known.has(path)).slice(0, MAX_LINKED);
  // The explorer has no series for a moment when the user returns to it.
  if (drawn.length > 0) tree.known = new Set(drawn);
  if (linked.length === 0) return;
  tree.linked = linked;
  tree.scrollTo = linked[0];
  for (const path of linked) {
    let parent = "root";
    for (const name of nodesOf(path).slice(1, -1)) {
      parent += `.${name}`;
      tree.shown.set(parent, tree.shown.get(parent) || PAGE);
    }
  }
}

export interface SeriesTreeProps {
  /** The CSS color of each drawn series, by its full path as SHOW TIMESERIES lists it. */
  readonly chosen: ReadonlyMap<string, string>;
  /** "Draw all" passes only the listed series, and as `matches` the number of all that match. */
  readonly onToggle: (paths: readonly string[], isChosen: boolean, matches?: number) => void;
}

interface TreeState extends SeriesTreeProps {
  readonly memory: Memory;
  /** Changes when everything should be read again. */
  readonly round: string;
}

export const TreeContext = createContext<TreeState>({
  chosen: new Map(),
  onToggle: () => undefined,
  memory: emptyMemory(""),
  round: "",
});

/** The longest delay of a timer. */
const NEVER_MS = 2 ** 31 - 1;

/** Reads once for each `key`. After a refresh, or a change of `size`, the old answer stays until the new one arrives. */
export function useRead<T>(load: (signal: AbortSignal) => Promise<T>, key: string, size = 0): Polled<T> {
  const polled = usePoll(load, NEVER_MS, key);
  const version = `${useContext(TreeContext).round} ${size}`;
  const last = useRef(version);
  useEffect(() => {
    if (last.current !== version) polled.refresh();
    last.current = version;
  }, [version]);
  return polled;
}
