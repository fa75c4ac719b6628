import type { JSX } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { useConsole } from "../../ui/context.ts";
import { Icon } from "../../ui/icon.tsx";
import { Paths } from "./levels.tsx";
import type { Filter } from "./listings.ts";
import { Results, TagPicker } from "./search.tsx";
import { memoryOf, openLinked, type SeriesTreeProps, TreeContext } from "./state.ts";

const TYPING_PAUSE_MS = 150;

/** The explorer's left pane. It fills the height of its parent, and scrolls inside. */
export function SeriesTree({ chosen, onToggle }: SeriesTreeProps): JSX.Element {
  const { user, isConnected } = useConsole();
  const memory = memoryOf(user);
  const [filter, setFilter] = useState(memory.filter);
  const [refreshes, setRefreshes] = useState(0);
  useEffect(() => {
    memory.filter = filter;
  }, [filter]);
  const round = `${refreshes} ${isConnected}`;
  const drawn = [...chosen.keys()];
  // Not an effect, because the rows read the result while they render.
  useMemo(() => openLinked(memory, drawn), [JSON.stringify(drawn)]);
  const toggle: SeriesTreeProps["onToggle"] = (paths, isChosen, matches) => {
    memory.known = new Set([...drawn, ...paths]);
    onToggle(paths, isChosen, matches);
  };
  const state = useMemo(() => ({ chosen, onToggle: toggle, memory, round }), [chosen, onToggle, round]);
  return (
    <TreeContext.Provider value={state}>
      <div class="series-tree">
        <Controls filter={filter} onChange={setFilter} onRefresh={() => setRefreshes(refreshes + 1)} />
        {filter.text.trim() === "" && filter.tags.length === 0 ? <Paths /> : <Results filter={filter} />}
      </div>
    </TreeContext.Provider>
  );
}

function moveToList(event: KeyboardEvent): void {
  if (event.key !== "ArrowDown" || event.isComposing) return;
  event.preventDefault();
  (event.target as Element).closest(".series-tree")?.querySelector<HTMLElement>(".tree")?.focus();
}

interface ControlsProps {
  readonly filter: Filter;
  readonly onChange: (change: (old: Filter) => Filter) => void;
  readonly onRefresh: () => void;
}

function Controls({ filter, onChange, onRefresh }: ControlsProps): JSX.Element {
  const [text, setText] = useState(filter.text);
  const [picksTag, setPicksTag] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => onChange((old) => (old.text === text ? old : { ...old, text })), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [text]);
  const setTag = (key: string, value?: string): void => {
    const others = filter.tags.filter(([other]) => other !== key);
    onChange((old) => ({ ...old, tags: value === undefined ? others : [...others, [key, value]] }));
  };
  return (
    <>
      <div class="controls">
        <Icon name="search" />
        <input
          type="search"
          aria-label="Search series"
          placeholder="Search series"
          title="Words in the path or alias, or a pattern such as root.**.temp*"
          autocapitalize="none"
          spellcheck={false}
          maxLength={1024}
          value={text}
          onInput={({ currentTarget }) => setText(currentTarget.value)}
          onKeyDown={moveToList}
        />
        <button
          type="button"
          class="button"
          title="Filter by tag"
          aria-pressed={picksTag}
          onClick={() => setPicksTag(!picksTag)}
        >
          <Icon name="tag" />
        </button>
        <button type="button" class="button" title="Refresh the list" onClick={onRefresh}>
          <Icon name="refresh" />
        </button>
      </div>
      {picksTag && <TagPicker onPick={setTag} />}
      <div class="row chips">
        {filter.tags.map(([key, value]) => (
          <button key={key} type="button" class="tag" title="Remove this filter" onClick={() => setTag(key)}>
            {key}:{value} <Icon name="close" />
          </button>
        ))}
      </div>
    </>
  );
}
