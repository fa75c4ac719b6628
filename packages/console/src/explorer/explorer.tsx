import type { JSX } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { MAX_CURVES, seriesColor } from "../plot/curve.ts";
import { Context, useConsole } from "../ui/context.ts";
import { countText } from "../ui/format.ts";
import { Empty, Loaded, Notice } from "../ui/parts.tsx";
import { Controls } from "./controls.tsx";
import { SeriesList, SqlDetails } from "./details.tsx";
import { useDrawing } from "./drawing.ts";
import { Picture } from "./picture.tsx";
import { SeriesTree } from "./tree/tree.tsx";
import { queryOf, useCompleteUrl, useView, type View } from "./view.ts";

/** Matches the style sheet, which then puts the plot below the tree. */
const NARROW = "(width < 1000px)";

/** A series keeps its color while others come and go. */
function useColors(paths: readonly string[]): ReadonlyMap<string, string> {
  const numbers = useRef<readonly (string | undefined)[]>([]);
  return useMemo(() => {
    const owners = numbers.current.map((path) => (paths.includes(path ?? "") ? path : undefined));
    for (const path of paths) if (!owners.includes(path)) owners[[...owners, undefined].indexOf(undefined)] = path;
    numbers.current = owners;
    return new Map(paths.map((path) => [path, seriesColor(owners.indexOf(path))]));
  }, [JSON.stringify(paths)]);
}

interface ViewProps {
  readonly linked: View;
  readonly update: (change: Partial<View>) => void;
  /** The one that the user has chosen for all pages. */
  readonly ownZone: string;
}

function ZoneNotice({ linked: { zone }, update, ownZone }: ViewProps): JSX.Element | null {
  if (zone === undefined || zone === ownZone) return null;
  return (
    <Notice tone="info">
      Times and days are those of {zone}, as in the link.{" "}
      <button type="button" class="button" onClick={() => update({ zone: ownZone })}>
        Use {ownZone}
      </button>
    </Notice>
  );
}

/** The zone of a link applies until the user chooses one. */
export function Explorer(): JSX.Element {
  const own = useConsole();
  const [linked, update] = useView();
  const previousZone = useRef(own.zone);
  useEffect(() => {
    if (own.zone !== previousZone.current && linked.zone !== undefined) update({ zone: own.zone });
    previousZone.current = own.zone;
  }, [own.zone]);
  const context = useMemo(() => ({ ...own, zone: linked.zone ?? own.zone }), [own, linked.zone]);
  return (
    <Context.Provider value={context}>
      <ExplorerView linked={linked} update={update} ownZone={own.zone} />
    </Context.Provider>
  );
}

function ExplorerView(props: ViewProps): JSX.Element {
  const { linked, update, ownZone } = props;
  const view = { ...linked, paths: linked.paths.slice(0, MAX_CURVES) };
  const { paths, period } = view;
  const [refused, setRefused] = useState(0);
  const root = useRef<HTMLDivElement>(null);
  const pane = useRef<HTMLElement>(null);
  const colors = useColors(paths);
  const loaded = useDrawing(view, () => Math.max(200, (pane.current?.clientWidth ?? 0) - 120));
  const { data } = loaded;
  const hasChosen = !loaded.isLoading && !loaded.error && data?.traces.some(({ extent }) => extent !== undefined);
  useCompleteUrl(linked, ownZone, hasChosen ? data?.period : undefined);
  const onToggle = (toggled: readonly string[], isChosen: boolean, matches = toggled.length): void => {
    const next = isChosen ? [...new Set([...paths, ...toggled])] : paths.filter((path) => !toggled.includes(path));
    setRefused(isChosen ? Math.max(0, next.length - MAX_CURVES) + matches - toggled.length : 0);
    update({ paths: next.slice(0, MAX_CURVES) });
    if (isChosen && matchMedia(NARROW).matches) root.current?.scrollIntoView();
  };
  // Choosing the current range again reloads it.
  const onChange = (change: Partial<View>): void => {
    if (change.paths !== undefined) setRefused(0);
    if (queryOf({ ...view, ...change }) === queryOf(view)) loaded.refresh();
    update(change);
  };
  const others = refused + linked.paths.length - paths.length;
  return (
    <div class="explorer" ref={root}>
      <section class="card explorer-tree" aria-label="Series">
        <SeriesTree chosen={colors} onToggle={onToggle} />
      </section>
      <section class="card explorer-plot" aria-label="Plot" ref={pane}>
        {paths.length === 0 ? (
          <Empty icon="explorer" title="Choose a series to draw it">
            <p>Open the tree or search it, then click a series. Each further click adds one to the plot.</p>
          </Empty>
        ) : (
          <>
            {data && <Controls view={view} period={period ?? data.period} range={data.asked} onChange={onChange} />}
            <ZoneNotice {...props} />
            {others > 0 && (
              <Notice tone="info">
                A plot has at most {MAX_CURVES} series. The first {paths.length} are drawn, and {countText(others)} more{" "}
                {others === 1 ? "is" : "are"} not.
              </Notice>
            )}
            <Loaded of={loaded}>
              {(drawing) => (
                <Picture
                  key="picture"
                  drawing={drawing}
                  colors={colors}
                  view={view}
                  isLoading={loaded.isLoading}
                  onChange={onChange}
                />
              )}
            </Loaded>
            <SeriesList colors={colors} drawing={data} onRemove={(path) => onToggle([path], false)} />
            {data && <SqlDetails drawing={data} />}
          </>
        )}
      </section>
    </div>
  );
}
