export type { Statement } from "./ast.ts";
