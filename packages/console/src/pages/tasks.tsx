import type { JSX } from "preact";

export function TasksPage(): JSX.Element {
  return <div />;
}
