// Adds a job and prints its result. Usage: node producer.mjs KEY NUMBER
import { Client } from "headrace";

const { GATEWAY = "http://127.0.0.1:8420", TOKEN } = process.env;
const [idempotencyKey, number] = process.argv.slice(2);

const client = new Client(GATEWAY, TOKEN);
const job = { topic: "primes.factorize", params: { number: BigInt(number) }, max_attempts: 3 };
const { id } = await client.add(job, { idempotencyKey });
const factors = await client.result(id, { timeout: 60_000 });
console.log(id, `[${factors}]`);
