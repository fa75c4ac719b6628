/* Takes the tabs along to the console of another node, which has its own local storage. */

import { counted } from "../ui/format.ts";
import { href } from "../ui/route.ts";
import { withoutPasswords } from "./passwords.ts";
import { type Workspace, workspaceOf } from "./workspace.ts";

/** A character takes up to nine in a URL, and Firefox refuses URLs over 1 MiB. */
const MAX_LENGTH = 100_000;

/** Returns the fragment that opens the user's tabs on another node, and then the page that is shown now. */
export function handOver(user: string): string {
  const { tabs, active } = workspaceOf(user);
  const typed = tabs.filter(({ text }) => text.trim() !== "");
  if (typed.length === 0) return location.hash;
  let room = MAX_LENGTH;
  const fits = ({ length }: string): boolean => {
    if (length > room) return false;
    room -= length;
    return true;
  };
  const hasActive = typed.includes(active) && fits(active.text);
  const taken = typed.filter((tab) => (tab === active ? hasActive : fits(tab.text)));
  const parameters = new URLSearchParams(taken.map(({ text }) => ["q", withoutPasswords(text)]));
  if (hasActive) parameters.set("active", String(taken.indexOf(active)));
  if (taken.length < typed.length) parameters.set("omitted", String(typed.length - taken.length));
  if (!location.hash.startsWith(href("sql"))) parameters.set("page", location.hash.replace(/^#\/?/, ""));
  return href("sql", parameters);
}

/** Opens the texts of a link, and runs nothing. If all tabs are in use, the link stays in the address bar. */
export function followLink(workspace: Workspace, parameters: URLSearchParams): void {
  const texts = parameters.getAll("q");
  if (parameters.size === 0 || !texts.every((text) => workspace.open(text))) return;
  const active = texts[Number(parameters.get("active") ?? -1)];
  if (active !== undefined) workspace.open(active);
  const omitted = Number(parameters.get("omitted"));
  if (omitted > 0) workspace.say(`Too long for a link, and still on the previous node: ${counted(omitted, "tab")}.`);
  location.replace(`#/${parameters.get("page") ?? "sql"}`);
}
