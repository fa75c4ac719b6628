import { appendFileSync, existsSync, readFileSync } from "node:fs";
import type { Mutation } from "./mutation.ts";
import type { Outcome } from "./run-simulator.ts";

/** The result for a mutation at one commit. */
export interface Finding {
  readonly outcome: Outcome;
  readonly commit: string;
  /** True when the seed that caught the bug passes without it. */
  readonly isFair: boolean;
}

/**
 * Stores findings in a file, one JSON line each, so that several runs can fill one table. Without a path, nothing is
 * stored.
 */
export class Results {
  readonly #path: string | undefined;
  readonly #known = new Map<string, Finding>();

  constructor(path: string | undefined) {
    this.#path = path;
    if (path === undefined || !existsSync(path)) return;
    for (const line of readFileSync(path, "utf8").split("\n").filter(Boolean)) {
      const { name, ...finding } = JSON.parse(line) as Finding & { readonly name: string };
      this.#known.set(name, finding);
    }
  }

  /** Undefined when the mutation has no finding yet, or when its run went wrong. */
  of({ name }: Mutation): Finding | undefined {
    const finding = this.#known.get(name);
    return finding?.outcome.kind === "broken" ? undefined : finding;
  }

  keep(mutation: Mutation, finding: Finding): void {
    if (this.#path === undefined || this.of(mutation) !== undefined) return;
    this.#known.set(mutation.name, finding);
    appendFileSync(this.#path, `${JSON.stringify({ name: mutation.name, ...finding })}\n`);
  }
}
