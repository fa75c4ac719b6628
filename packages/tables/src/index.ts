export { SqlError } from "./base/errors.ts";
