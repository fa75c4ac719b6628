// The health check of the image. Prints what /ready says, and fails while the node serves no clients.
// container-health.mjs PORT [PAGE]: with another page, such as /safe-to-stop, it fails unless that answers 200.
import http from "node:http";
import https from "node:https";

const port = Number(process.argv[2]);
const path = process.argv[3] ?? "/ready";

/** Asks the node of this container. Its certificate need not be checked, because nobody can come between. */
const ask = ({ get }) =>
  new Promise((resolve, reject) => {
    const request = get({ host: "127.0.0.1", port, path, rejectUnauthorized: false }, (answer) => {
      let text = "";
      answer.on("data", (piece) => {
        text += piece;
      });
      answer.on("end", () => resolve({ isReady: answer.statusCode === 200, text }));
    });
    request.on("error", reject);
  });

// First with TLS: a port that requires it logs each caller without.
const { isReady, text } = await ask(https)
  .catch(() => ask(http))
  .catch((error) => ({ isReady: false, text: `${error.message}\n` }));
process.stdout.write(text);
process.exitCode = isReady ? 0 : 1;
