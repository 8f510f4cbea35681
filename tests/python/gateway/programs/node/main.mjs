// foreign_workers.py describes this program.
import { Client, GatewayError, JobFailedError, TimeoutError, runWorker } from "headrace";
import { OutcomeUnknownError } from "headrace";
import { typesOf } from "./handler.mjs";

const { GATEWAY, TOKEN, TOPIC, PARALLEL, LABEL, MILLISECONDS } = process.env;
const client = new Client(GATEWAY, TOKEN);

function work() {
  const shutdown = new AbortController();
  process.once("SIGTERM", () => shutdown.abort());
  return runWorker(client, {
    handler: new URL("./handler.mjs", import.meta.url),
    parallel: Number(PARALLEL),
    label: LABEL,
    grace: Number(MILLISECONDS),
    signal: shutdown.signal,
    onConnect: () => console.log("waiting for jobs"),
  });
}

async function add() {
  const params = { bytes: Buffer.of(255), time: new Date(1e12), inf: Infinity };
  const { id } = await client.add({
    topic: TOPIC,
    params: { ...params, big: 2n ** 63n - 1n, json: { $ref: 6e19 } },
    payload: Uint8Array.of(0, 255),
    max_attempts: 1,
    headers: { $from: "é" },
    deadline: new Date(4e12),
  });
  console.log(id);
  const result = await client.result(id, { timeout: Number(MILLISECONDS) });
  console.log((await client.add({ topic: TOPIC, params: { result, types: typesOf(result) } })).id);
}

async function keyless() {
  const options = { idempotencyKey: false, timeout: Number(MILLISECONDS) };
  console.log((await client.add({ topic: TOPIC }, options)).id);
}

try {
  await { work, add, keyless }[process.argv[2]]();
} catch (error) {
  if (error instanceof GatewayError) console.log("refused", error.status, error.message);
  else if (error instanceof JobFailedError) console.log("failed", error.state, error.message);
  else if (error instanceof TimeoutError) console.log("late", error.message);
  else if (error instanceof OutcomeUnknownError) console.log("unknown", error.message);
  else throw error;
  process.exitCode = 1;
}
