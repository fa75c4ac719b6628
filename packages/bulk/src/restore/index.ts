export { PartWriter } from "./part-writer.ts";
