import type { JSX } from "preact";

export function ClusterPage(): JSX.Element {
  return <div />;
}
