import type { Door } from "@ringtide/session";

/** The listener for MQTT clients. */
export const mqttDoor: Door = {
  isEarly: false,
  open: async () => ({ port: undefined, close: async () => undefined }),
};
