export { syncEndpoint } from "./endpoint.ts";
export { answerSums } from "./sums.ts";
