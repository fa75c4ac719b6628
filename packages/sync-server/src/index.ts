export { syncDoor } from "./door.ts";
export { answerSums } from "./sums.ts";
