/** Finds the parts of the console's pages by their visible words. */
import type { Locator, Page } from "playwright-core";

export function card(page: Page, title: string | RegExp): Locator {
  return page.getByRole("region", { name: title, exact: true });
}

/** One click in the navigation. */
export async function goTo(page: Page, title: string): Promise<void> {
  await page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name: title }).click();
  await page.getByRole("heading", { name: title, exact: true, level: 1 }).waitFor();
}

/** Returns each row of a table as `cell | cell`. */
export async function rowsOf(page: Page, table: string): Promise<string[]> {
  const rows = page.getByRole("table", { name: table, exact: true }).locator("tbody tr");
  return (await rows.allInnerTexts()).map((row) =>
    row
      .split("\t")
      .map((cell) => cell.replace(/\s+/g, " ").trim())
      .join(" | "),
  );
}

/** Returns the first command that contains `words`. */
export async function commandOf(within: Locator, words = ""): Promise<string> {
  return (await within.locator("pre", { hasText: words }).first().textContent()) ?? "";
}
