import { askRandomly } from "./questions.ts";

/** `node ask-questions.ts FIRST COUNT` runs random queries with these seeds, and exits with 1 on a wrong result. */
const [first, count] = process.argv.slice(2).map(Number) as [number, number];
console.log(
  await askRandomly(
    Array.from({ length: count }, (_, at) => first + at),
    20,
  ),
);
