/** Formats the plain description of a key or error for the manual: pages become links, and keys and flags become code. */
export function helpAsMarkdown(help: string): string {
  return help
    .replace(/`[^`]*`|--[a-z-]+|\b[\w:]+_\w+/g, (name) => (name.startsWith("`") ? name : `\`${name}\``))
    .replace(/\bdocs\/([\w-]+\.md)/g, "[$1]($1)");
}
