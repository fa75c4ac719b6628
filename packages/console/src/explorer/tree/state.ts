import { createContext } from "preact";
import { useContext, useEffect, useRef } from "preact/hooks";
import { type Polled, usePoll } from "../../api/poll.ts";
import type { Filter } from "./listings.ts";

/** What the user has opened and typed. It outlasts the page, but not the user's login. */
export interface Memory {
  readonly user: string;
  /** The number of children that a node shows, where the user has chosen that. 0 if it is closed. */
  readonly shown: Map<string, number>;
  filter: Filter;
}

let memory: Memory | undefined;

export function memoryOf(user: string): Memory {
  if (memory?.user !== user) memory = { user, shown: new Map(), filter: { text: "", tags: [] } };
  return memory;
}

export interface SeriesTreeProps {
  /** The CSS color of each drawn series, by its full path as SHOW TIMESERIES lists it. */
  readonly chosen: ReadonlyMap<string, string>;
  /** "Draw all" passes only the listed series, and as `matches` the number of all that match. */
  readonly onToggle: (paths: readonly string[], isChosen: boolean, matches?: number) => void;
}

interface TreeState extends SeriesTreeProps {
  readonly shown: Memory["shown"];
  /** Changes when everything should be read again. */
  readonly round: string;
}

export const TreeContext = createContext<TreeState>({
  chosen: new Map(),
  onToggle: () => undefined,
  shown: new Map(),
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
