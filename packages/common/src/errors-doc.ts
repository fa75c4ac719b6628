import { ERRORS, type ErrorSpec } from "./errors.ts";
import { helpAsMarkdown } from "./help-markdown.ts";

const CHAPTERS = [
  "",
  "1xxx: input",
  "2xxx: schema and data",
  "3xxx: cluster",
  "4xxx: network",
  "5xxx: disk",
  "6xxx: node",
] as const;

/** Renders docs/errors.md. */
export function renderErrorDocs(): string {
  const chapters = CHAPTERS.slice(1).map((title, i) => {
    const items = Object.entries(ERRORS)
      .filter(([, spec]) => Math.floor(spec.number / 1000) === i + 1)
      .sort(([, a], [, b]) => a.number - b.number)
      .map(([code, spec]) => listItem(code, spec));
    return `## ${title}\n\n${items.join("\n")}`;
  });
  return `# Errors

Every error has a stable code and number; applications should check the code. The second number is the
[status code](iotdb-compatibility.md#status-codes) that IoTDB clients before 1.0 receive. A _retryable_ call may succeed
later or on another node. _Outcome unknown_ means that the call may or may not have taken effect.

${chapters.join("\n\n")}
`;
}

function listItem(code: string, spec: ErrorSpec): string {
  const facts = [`${spec.number}, ${spec.iotdb}`];
  if (spec.retryable) facts.push("retryable");
  if (!spec.outcomeKnown) facts.push("outcome unknown");
  return `- **\`${code}\`** (${facts.join("; ")}): ${helpAsMarkdown(spec.help)}`;
}
