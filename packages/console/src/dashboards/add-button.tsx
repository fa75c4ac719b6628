import type { Panel } from "@ringtide/proto";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Style } from "../plot/curve.ts";
import { Icon } from "../ui/icon.tsx";
import { lazy } from "../ui/lazy.tsx";
import type { AddProps } from "./panel-form.tsx";

const AddDialog = lazy("The form", async () => (await import("./page.tsx")).AddDialog);

/** The properties of a panel that is drawn like a plot of another page. */
export function panelStyle(style: Style): Pick<Panel, "kind" | "lines"> {
  return style === "bars" || style === "xy" ? { kind: style } : { kind: "plot", lines: style };
}

/** For other pages. The rest of this folder is loaded when the button is pressed. */
export function AddToDashboard(props: AddProps): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" class="button board-add" onClick={() => setOpen(true)}>
        <Icon name="dashboards" /> Add to dashboard
      </button>
      {isOpen && <AddDialog {...props} onClose={() => setOpen(false)} />}
    </>
  );
}
