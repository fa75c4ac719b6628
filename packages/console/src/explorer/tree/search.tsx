/* The results of a search, and the choice of a tag to search by. */

import type { JSX } from "preact";
import { useContext, useState } from "preact/hooks";
import type { Polled } from "../../api/poll.ts";
import { sqlText } from "../../api/sql.ts";
import { MAX_CURVES } from "../../plot/curve.ts";
import { countText } from "../../ui/format.ts";
import { Empty, ErrorNotice, Loaded, Notes, Notice } from "../../ui/parts.tsx";
import { count, type Filter, type Listing, MAX_TAGS, matchesOf, names, searchOf } from "./listings.ts";
import { NodeRow, Tree } from "./rows.tsx";
import { TreeContext, useRead } from "./state.ts";

export function Results({ filter }: { readonly filter: Filter }): JSX.Element {
  const { words, subject, invalid } = searchOf(filter);
  if (invalid === undefined) return <Matches words={words} subject={subject} />;
  return (
    <Notice tone="info">
      {invalid} is not a path pattern. Separate names or * by dots, and put a name with special characters in double
      quotes, as in root.**."flow (l/s)"
    </Notice>
  );
}

function Matches({ words, subject }: { readonly words: readonly string[]; readonly subject: string }): JSX.Element {
  const { onToggle } = useContext(TreeContext);
  const found = useRead((signal) => matchesOf(subject, signal), subject);
  const { items = [], hasMore = false } = found.data ?? {};
  const counted = useRead(async (signal) => (hasMore ? await count(subject, signal) : 0), `${hasMore} ${subject}`);
  const matches = hasMore ? counted.data : items.length;
  const paths = items.map(({ path }) => path);
  return (
    <Loaded of={found}>
      {({ notes = [] }) => (
        <>
          <Notes notes={notes} />
          {items.length === 0 ? (
            <Empty icon="search" title="No series match">
              <p>Try fewer words or tags, or a pattern such as root.**.temp*</p>
            </Empty>
          ) : (
            <>
              <div class="summary">
                <p role="status">
                  {matches === undefined ? `Over ${items.length}` : countText(matches)} series{" "}
                  {matches === 1 ? "matches" : "match"}
                  {hasMore && <small> The first {items.length} are listed.</small>}
                </p>
                <button
                  type="button"
                  class="button"
                  disabled={matches === undefined && counted.error === undefined}
                  onClick={() => onToggle(paths, true, matches)}
                >
                  {items.length > MAX_CURVES ? `Draw the first ${MAX_CURVES}` : "Draw all"}
                </button>
              </div>
              <Tree label="Matching series">
                {items.map((series) => (
                  <NodeRow key={series.path} path={series.path} level={1} series={series} words={words} />
                ))}
              </Tree>
            </>
          )}
        </>
      )}
    </Loaded>
  );
}

/** Listing tags reads every device, so this is shown only on request. */
export function TagPicker({ onPick }: { readonly onPick: (key: string, value: string) => void }): JSX.Element {
  const keys = useRead((signal) => names("TAG KEYS", signal), "");
  const [key, setKey] = useState<string | undefined>(undefined);
  const [value, setValue] = useState<string | undefined>(undefined);
  const values = useRead(
    async (signal) => (key === undefined ? undefined : await names(`TAG VALUES WITH KEY = ${sqlText(key)}`, signal)),
    JSON.stringify([key]),
  );
  const error = keys.error ?? values.error;
  if (error !== undefined) return <ErrorNotice error={error} />;
  if (keys.data?.items.length === 0) return <p class="muted">No series has tags.</p>;
  return (
    <form
      class="tag-picker"
      onSubmit={(event) => {
        event.preventDefault();
        if (key !== undefined && value !== undefined) onPick(key, value);
      }}
    >
      <TagSelect
        label="Tag key"
        of={keys}
        onChange={(picked) => {
          setKey(picked);
          setValue(undefined);
        }}
      />
      <TagSelect key={key} label="Tag value" of={values} onChange={setValue} />
      <button type="submit" class="button" disabled={value === undefined}>
        Add
      </button>
    </form>
  );
}

interface TagSelectProps {
  readonly label: string;
  readonly of: Polled<Listing<string> | undefined>;
  readonly onChange: (picked: string | undefined) => void;
}

function TagSelect({ label, of: { data, atMs }, onChange }: TagSelectProps): JSX.Element {
  return (
    <select aria-label={label} onChange={({ currentTarget }) => onChange(data?.items[currentTarget.selectedIndex - 1])}>
      <option>{atMs === undefined ? "Loading…" : label}</option>
      {data?.items.map((item) => (
        <option key={item}>{item || "(empty)"}</option>
      ))}
      {data?.hasMore === true && <option disabled>Only the first {countText(MAX_TAGS)} are listed</option>}
    </select>
  );
}
