/* The page and its parameters are in the fragment of the URL, which the browser never sends to the node. */

import { useEffect, useState } from "preact/hooks";

export type PageName =
  | "overview"
  | "cluster"
  | "explorer"
  | "dashboards"
  | "alerts"
  | "sql"
  | "queries"
  | "tasks"
  | "deletions"
  | "import"
  | "connect";

export interface Route {
  /** Empty at the start. */
  readonly page: string;
  readonly parameters: URLSearchParams;
}

type Parameters = ConstructorParameters<typeof URLSearchParams>[0];

export function href(page: PageName, parameters?: Parameters): string {
  const query = new URLSearchParams(parameters).toString();
  return `#/${page}${query === "" ? "" : `?${query}`}`;
}

/** Changes the route without adding to the browser's history. */
export function replaceRoute(page: PageName, parameters?: Parameters): void {
  history.replaceState(null, "", href(page, parameters));
  dispatchEvent(new Event("hashchange"));
}

/** Whether the route shows a dashboard in wall mode, without the frame of the console. */
export function isWall({ page, parameters }: Route): boolean {
  return page === "dashboards" && parameters.has("id") && parameters.has("wall");
}

function currentRoute(): Route {
  const [, page = "", query = ""] = /^#\/?([^?]*)\??(.*)$/s.exec(location.hash) ?? [];
  return { page, parameters: new URLSearchParams(query) };
}

export function useRoute(): Route {
  const [, setHash] = useState(location.hash);
  useEffect(() => {
    const update = (): void => setHash(location.hash);
    update();
    addEventListener("hashchange", update);
    return () => removeEventListener("hashchange", update);
  }, []);
  return currentRoute();
}
