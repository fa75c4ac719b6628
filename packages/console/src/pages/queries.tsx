import type { JSX } from "preact";

export function QueriesPage(): JSX.Element {
  return <div />;
}
