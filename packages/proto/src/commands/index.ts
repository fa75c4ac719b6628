/* The schemas of JSON commands. This is a separate entry point, so that the client library does not load valibot. */

export { BACKUP_COMMAND } from "./backups.ts";
export { COPY_COMMAND } from "./copies.ts";
export { MAX_SLOW_QUERIES, OPERATOR_COMMANDS } from "./operator.ts";
export { POSITIVE_INTEGER, parseFields, readCommand, TEXT } from "./parse.ts";
