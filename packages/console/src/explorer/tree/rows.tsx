/* An ARIA tree whose rows are siblings with a level. The focus stays on the tree, so rows may come and go. */

import type { ComponentChildren, HTMLAttributes, JSX } from "preact";
import { useContext, useEffect, useId, useRef } from "preact/hooks";
import { Icon } from "../../ui/icon.tsx";
import { nodesOf, type Series } from "./listings.ts";
import { TreeContext } from "./state.ts";

const levelOf = (row: Element): number => Number(row.ariaLevel);

/** Returns the row that a key moves to, after opening, closing or clicking what it stands for. */
function press(key: string, rows: readonly HTMLElement[], row: HTMLElement): HTMLElement | undefined {
  const at = rows.indexOf(row);
  const moves = { ArrowUp: -1, ArrowDown: 1, PageUp: -10, PageDown: 10, Home: -rows.length, End: rows.length };
  const step = (moves as Readonly<Record<string, number>>)[key];
  if (step !== undefined) return rows[Math.max(0, Math.min(rows.length - 1, at + step))];
  if (key === "Enter" || key === " ") {
    row.click();
    // "Show more" moves down or disappears, and the new rows follow the one before it.
    return row.classList.contains("more") ? rows[at - 1] : row;
  }
  if (key !== "ArrowLeft" && key !== "ArrowRight") return undefined;
  if (row.ariaExpanded === String(key === "ArrowLeft")) row.querySelector<HTMLElement>(".twisty")?.click();
  else if (key === "ArrowLeft") return rows.slice(0, at).findLast((other) => levelOf(other) < levelOf(row)) ?? row;
  else if (row.ariaExpanded === "true") return rows[at + 1] ?? row;
  return row;
}

export function Tree({
  label,
  children,
}: {
  readonly label: string;
  readonly children: ComponentChildren;
}): JSX.Element {
  const active = useRef<HTMLElement | undefined>(undefined);
  const activate = (tree: HTMLElement, row: HTMLElement | null | undefined): void => {
    if (row === null || row === undefined) return;
    active.current?.removeAttribute("data-active");
    active.current = row;
    row.setAttribute("data-active", "");
    tree.setAttribute("aria-activedescendant", row.id);
  };
  const current = (tree: HTMLElement): HTMLElement | null =>
    active.current?.isConnected === true ? active.current : tree.querySelector(".tree-row");
  return (
    <div
      class="tree"
      role="tree"
      aria-label={label}
      aria-multiselectable="true"
      tabIndex={0}
      onFocus={({ currentTarget: tree }) => activate(tree, current(tree))}
      onPointerDown={({ currentTarget, target }) =>
        activate(currentTarget, (target as Element).closest<HTMLElement>(".tree-row"))
      }
      onKeyDown={(event) => {
        const { currentTarget: tree, key, altKey, ctrlKey, metaKey } = event;
        const row = current(tree);
        if (row === null || altKey || ctrlKey || metaKey) return;
        const next = press(key, Array.from(tree.querySelectorAll<HTMLElement>(".tree-row")), row);
        if (next === undefined) return;
        event.preventDefault();
        activate(tree, next);
        next.scrollIntoView({ block: "nearest" });
      }}
    >
      {children}
    </div>
  );
}

interface RowProps extends HTMLAttributes<HTMLDivElement> {
  readonly level: number;
  readonly kind?: "more" | "remark";
}

export function Row({ level, kind, ...rest }: RowProps): JSX.Element {
  const id = useId();
  return (
    // biome-ignore lint/a11y/useFocusableInteractive: the tree has the focus, and names its active row
    <div
      id={id}
      role="treeitem"
      aria-level={level}
      class={`tree-row ${kind ?? ""}`}
      style={{ "--level": level }}
      {...rest}
    />
  );
}

interface NodeProps {
  readonly path: string;
  readonly level: number;
  readonly series: Series | undefined;
  /** Undefined for a node without children. */
  readonly isOpen?: boolean | undefined;
  readonly onOpen?: () => void;
  /** Set for a search result, which also shows its device. */
  readonly words?: readonly string[];
}

/** `scrollIntoView` would also scroll the page. */
function centerInTree(element: Element): void {
  const tree = element.closest(".tree");
  tree?.scrollBy(0, element.getBoundingClientRect().top - tree.getBoundingClientRect().top - tree.clientHeight / 2);
}

/** A click draws a series, and opens any other node. */
export function NodeRow({ path, level, series, isOpen, onOpen, words }: NodeProps): JSX.Element {
  const { chosen, onToggle, memory } = useContext(TreeContext);
  const names = useRef<HTMLSpanElement>(null);
  useEffect(() => {
    if (memory.scrollTo !== path || names.current === null) return;
    memory.scrollTo = undefined;
    centerInTree(names.current);
  }, [memory.linked]);
  const color = chosen.get(path);
  const name = nodesOf(path).at(-1) ?? "";
  const start = path.length - name.length;
  const isTag = series === undefined && /^"?[^":]+:/.test(name);
  const tags = Object.entries(series?.tags ?? {}).filter(([key]) => key !== "unit");
  const open = (event: Event): void => {
    event.stopPropagation();
    onOpen?.();
  };
  return (
    <Row
      level={level}
      title={path}
      aria-expanded={isOpen}
      aria-checked={series && color !== undefined}
      onClick={series === undefined ? open : () => onToggle([path], color === undefined)}
    >
      {isOpen !== undefined && (
        <span class="twisty" aria-hidden="true" onClick={open}>
          <Icon name={isOpen ? "down" : "right"} />
        </span>
      )}
      {series !== undefined && (
        <span class="swatch" style={color && { background: color, borderColor: color }}>
          {color !== undefined && <Icon name="check" />}
        </span>
      )}
      <span class="names" ref={names}>
        <span class={isTag ? "tag" : "name"}>{marked(path, words, start)}</span>{" "}
        {series?.alias !== undefined && <span class="muted">({marked(series.alias, words)}) </span>}
        {series?.unit !== undefined && <span class="muted">{series.unit} </span>}
        {tags.map(([key, value]) => (
          <span key={key} class="tag">{`${key}:${value} `}</span>
        ))}
        {words !== undefined && <small>{marked(path, words, 0, start - 1)}</small>}
      </span>{" "}
      {series !== undefined && <span class="type">{series.type}</span>}
    </Row>
  );
}

/** Returns a part of the text, with the words highlighted. A word may begin or end outside that part. */
function marked(text: string, words: readonly string[] = [], from = 0, to = text.length): ComponentChildren {
  const parts: ComponentChildren[] = [];
  const found = words.flatMap((word) => Array.from(text.matchAll(new RegExp(word.replace(/\W/g, "\\$&"), "gi"))));
  let at = from;
  for (const { index, 0: word } of found.sort((a, b) => a.index - b.index)) {
    const [start, end] = [Math.max(at, index), Math.min(to, index + word.length)];
    if (start >= end) continue;
    parts.push(text.slice(at, start), <mark>{text.slice(start, end)}</mark>);
    at = end;
  }
  return [...parts, text.slice(at, to)];
}
