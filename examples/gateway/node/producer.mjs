// Adds a job and prints its result. Usage: node producer.mjs KEY NUMBER
import { setTimeout as sleep } from "node:timers/promises";

const { GATEWAY = "http://127.0.0.1:8420", TOKEN } = process.env;

// Repeats a request after a temporary failure. The Idempotency-Key makes that safe for an add.
async function call(path, options = {}) {
  const headers = { Authorization: `Bearer ${TOKEN}`, ...options.headers };
  for (let tries = 1; ; tries++) {
    let refused = false;
    try {
      const signal = AbortSignal.timeout(60_000);
      const response = await fetch(GATEWAY + path, { ...options, headers, signal });
      if (response.ok) return await response.json();
      refused = response.status < 500 && response.status !== 429;
      throw new Error(`status ${response.status}: ${await response.text()}`);
    } catch (error) {
      if (refused || tries === 10) throw error;
    }
    await sleep(1000);
  }
}

const [key, number] = process.argv.slice(2);
let job = await call("/v1/jobs", {
  method: "POST",
  headers: { "Idempotency-Key": key },
  body: JSON.stringify({ topic: "primes.factorize", params: { number: Number(number) } }),
});
while (!job.finished) job = await call(`/v1/jobs/${job.id}?wait=30`);
if (job.state !== "SUCCEEDED") throw new Error(`the job is ${job.state}: ${job.error}`);
console.log(job.id, JSON.stringify(job.result));
