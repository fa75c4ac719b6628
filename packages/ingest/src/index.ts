export { mqttDoor } from "./mqtt/door.ts";
