// Runs jobs with handler.mjs, until SIGTERM or Ctrl-C.
import { Client, runWorker } from "headrace";

const { GATEWAY = "http://127.0.0.1:8420", TOKEN, PARALLEL = 4 } = process.env;
const shutdown = new AbortController();
for (const name of ["SIGINT", "SIGTERM"]) process.once(name, () => shutdown.abort());

await runWorker(new Client(GATEWAY, TOKEN), {
  handler: new URL("./handler.mjs", import.meta.url),
  parallel: Number(PARALLEL),
  signal: shutdown.signal,
  onConnect: () => console.log("waiting for jobs"),
});
