/* The tree of paths. Each open node reads its own children. */

import type { JSX } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import type { Polled } from "../../api/poll.ts";
import { countText, sentence } from "../../ui/format.ts";
import { Empty, Loaded, Notes } from "../../ui/parts.tsx";
import { href } from "../../ui/route.ts";
import { isSeriesPath } from "../statements.ts";
import {
  type Child,
  childrenAmong,
  childrenLeadingTo,
  childrenOf,
  count,
  type Listing,
  nodesOf,
  PAGE,
  sqlPath,
} from "./listings.ts";
import { NodeRow, Row, Tree } from "./rows.tsx";
import { TreeContext, useRead } from "./state.ts";

/** More rows would make the page slow, and nobody would scroll through them. */
const MAX_SHOWN = 16 * PAGE;
/** An empty tree asks again, because its user is probably sending the first data. */
const EMPTY_INTERVAL_MS = 3000;

interface Level extends Polled<Listing<Child>> {
  readonly path: string;
  readonly showMore: () => void;
}

function useLevel(path: string): Level {
  const { shown } = useContext(TreeContext).memory;
  const [limit, setLimit] = useState(shown.get(path) || PAGE);
  const showMore = (): void => {
    shown.set(path, Math.min(2 * limit, MAX_SHOWN));
    setLimit(Math.min(2 * limit, MAX_SHOWN));
  };
  return { ...useRead((signal) => childrenOf(path, limit, signal), path, limit), path, showMore };
}

export function Paths(): JSX.Element {
  const level = useLevel("root");
  useEffect(() => {
    const timer = level.data?.items.length === 0 ? setTimeout(level.refresh, EMPTY_INTERVAL_MS) : undefined;
    return () => clearTimeout(timer);
  }, [level.data, level.error]);
  return (
    <Loaded of={level}>
      {({ items, notes = [] }) => (
        <>
          <Notes notes={notes} />
          {items.length === 0 ? (
            <Empty icon="database" title="No series yet">
              <p>The cluster has no series that you may read.</p>
              <a href={href("connect")}>Connect a program that sends data</a>
            </Empty>
          ) : (
            <Tree label="Series">
              <Children of={level} />
            </Tree>
          )}
        </>
      )}
    </Loaded>
  );
}

function Children({ of: { path, data, showMore } }: { readonly of: Level }): JSX.Element {
  const { items = [], hasMore = false } = data ?? {};
  return (
    <>
      {items.map((child) => (
        <Branch key={child.path} child={child} isOnly={items.length === 1} />
      ))}
      {hasMore && <More path={path} shown={items.length} onClick={showMore} />}
      {hasMore && <LinkedChildren parent={path} listed={items} />}
    </>
  );
}

/** The children that lead to the series of a link, but are not among the listed ones. */
function LinkedChildren({
  parent,
  listed,
}: {
  readonly parent: string;
  readonly listed: readonly Child[];
}): JSX.Element {
  const { linked } = useContext(TreeContext).memory;
  const missing = linked.filter(
    (path) =>
      isSeriesPath(path) &&
      path.startsWith(`${parent}.`) &&
      !listed.some((child) => `${path}.`.startsWith(`${child.path}.`)),
  );
  const { data = [] } = useRead((signal) => childrenLeadingTo(parent, missing, signal), JSON.stringify(missing));
  return (
    <>
      {data.map((child) => (
        <Branch key={child.path} child={child} isOnly={false} />
      ))}
    </>
  );
}

function Branch({ child, isOnly }: { readonly child: Child; readonly isOnly: boolean }): JSX.Element {
  const { path, series, isParent, below } = child;
  const { shown } = useContext(TreeContext).memory;
  // The default is taken once, so that a refresh does not close what the user is looking at.
  const [isOpenByDefault] = useState(isOnly || below !== undefined);
  const [, setClicks] = useState(0);
  const isOpen = (shown.get(path) ?? Number(isOpenByDefault)) > 0;
  const onOpen = (): void => {
    shown.set(path, isOpen ? 0 : PAGE);
    setClicks((clicks) => clicks + 1);
  };
  const known = isParent && isOpen && below !== undefined ? childrenAmong(path, below).items : [];
  const level = nodesOf(path).length - 1;
  return (
    <>
      <NodeRow path={path} level={level} series={series} isOpen={isParent ? isOpen : undefined} onOpen={onOpen} />
      {known.map((one) => (
        <Branch key={one.path} child={one} isOnly={false} />
      ))}
      {isParent && isOpen && below === undefined && <ReadChildren path={path} />}
    </>
  );
}

function ReadChildren({ path }: { readonly path: string }): JSX.Element {
  const level = useLevel(path);
  const { data, error, refresh } = level;
  const depth = nodesOf(path).length;
  return (
    <>
      {error !== undefined && (
        <Row level={depth} kind="more" onClick={refresh}>
          {data !== undefined && "Not updated. "}
          {sentence(error.message)} Try again
        </Row>
      )}
      {error === undefined && !data?.items.length && (
        <Row level={depth} kind="remark">
          {data === undefined ? "Loading…" : "No series"}
        </Row>
      )}
      <Children of={level} />
    </>
  );
}

function More(props: { readonly path: string; readonly shown: number; readonly onClick: () => void }): JSX.Element {
  const { path, shown, onClick } = props;
  const level = nodesOf(path).length;
  // Counting reads the whole level, so the first page does not wait for it.
  const { data: all } = useRead((signal) => count(`NODES ${sqlPath(path)} LEVEL = ${level}`, signal), path);
  const part = `${countText(shown)}${all === undefined ? "" : ` of ${countText(all)}`} shown`;
  return shown < MAX_SHOWN ? (
    <Row level={level} kind="more" onClick={onClick}>
      Show more ({part})
    </Row>
  ) : (
    <Row level={level} kind="remark">
      {part}. Search to find the others.
    </Row>
  );
}
