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
  history.replaceState(history.state, "", href(page, parameters));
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

/** Undefined while nobody is logged in. */
let routeUser: string | undefined;

/**
 * The parameters of a route name series and statements. Each entry of the browser's history therefore records its user,
 * and loses its parameters when somebody else sees it, also through the Back button.
 */
function claimRoute(): void {
  const owner: unknown = history.state ?? undefined;
  if (owner === routeUser) return;
  history.replaceState(routeUser, "", owner === undefined ? undefined : `#/${currentRoute().page}`);
}

/** Call it before the user's pages read the route. */
export function setRouteUser(user: string | undefined): void {
  routeUser = user;
  claimRoute();
  // Only the first call adds the listener, which therefore runs before those of the pages.
  addEventListener("hashchange", claimRoute);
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
