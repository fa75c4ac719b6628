import type { Socket } from "node:net";
import { decodeAnswer, encodeCall, Frames, type Method } from "@ringtide/thrift";
import { METHODS } from "../src/index.ts";

type LogIn = Method<never, { readonly status: { readonly message?: string } }>;

/** Logs in, and returns the response's message, or why the connection ended. */
export async function logIn(socket: Socket): Promise<string> {
  const { openSession } = METHODS;
  const request = { protocol: 2, zone: "UTC", user: "root", password: "root" };
  const frames = new Frames(100_000);
  const answered = new Promise<string>((resolve) => {
    socket.on("data", (piece) => {
      frames.add(piece);
      const answer = frames.next();
      if (answer !== undefined) resolve(decodeAnswer(answer, openSession as unknown as LogIn).status.message ?? "");
    });
    socket.on("error", (error) => resolve(error.message));
    socket.on("close", () => resolve("closed"));
  });
  socket.write(encodeCall("openSession", openSession, { request }));
  return answered;
}
