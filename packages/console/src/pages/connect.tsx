import type { JSX } from "preact";

export function ConnectPage(): JSX.Element {
  return <div />;
}
