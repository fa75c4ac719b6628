import { assert } from "@ringtide/common";
import { textResponse } from "./response.ts";
import type { HttpResponse, Route } from "./route.ts";

/** Finds the route of a request by its path and its method. In a route's path, `{name}` matches any one segment. */
export class Router<Caller> {
  readonly #paths = new Map<string, Map<string, Route<Caller>>>();
  readonly #templates: readonly string[];

  constructor(routes: readonly Route<Caller>[]) {
    for (const route of routes) {
      const methods = this.#paths.get(route.path) ?? new Map<string, Route<Caller>>();
      this.#paths.set(route.path, methods);
      for (const method of route.methods) {
        assert(!methods.has(method), `only one route serves ${method} ${route.path}`);
        methods.set(method, route);
        if (method === "GET") methods.set("HEAD", route);
      }
    }
    this.#templates = [...this.#paths.keys()].filter((path) => path.includes("{"));
  }

  find(method: string, path: string): Route<Caller> | undefined {
    return this.#routesOf(path)?.get(method);
  }

  #routesOf(path: string): ReadonlyMap<string, Route<Caller>> | undefined {
    const known = this.#paths.has(path) ? path : this.#templates.find((template) => fits(template, path));
    return known === undefined ? undefined : this.#paths.get(known);
  }

  /** Returns an empty list for an unknown path. */
  methodsOf(path: string): readonly string[] {
    return [...(this.#routesOf(path)?.keys() ?? [])];
  }

  /** Returns the 404 or 405 for a request without a route. It does not repeat the path, which a stranger may choose. */
  missing(path: string): HttpResponse {
    const methods = this.methodsOf(path);
    if (methods.length > 0)
      return textResponse(405, `method not allowed: use ${methods.join(" or ")}`, { allow: methods.join(", ") });
    const listed = [...this.#paths].filter(([, routes]) => [...routes.values()].some((route) => !route.isUnlisted));
    return textResponse(404, `no such page; available pages: ${listed.map(([known]) => known).join(", ")}`);
  }
}

function fits(template: string, path: string): boolean {
  const wanted = template.split("/");
  const given = path.split("/");
  return (
    given.length === wanted.length && wanted.every((segment, at) => segment.startsWith("{") || segment === given[at])
  );
}
