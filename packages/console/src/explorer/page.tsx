import type { JSX } from "preact";

export function ExplorerPage(): JSX.Element {
  return <div />;
}
