// Uses the types that openapi-typescript has generated. test_gateway_openapi.py runs this program.
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import createClient from "openapi-fetch";
import type { components, paths } from "./gateway.js";

type Schemas = components["schemas"];

// @ts-expect-error A job needs a topic.
({ priority: 1 }) satisfies Schemas["NewJob"];
// @ts-expect-error The option is misspelled.
({ topic: "t", priorty: 1 }) satisfies Schemas["NewJob"];
// @ts-expect-error No such outcome exists.
({ delivery: "d", outcome: "done" }) satisfies Schemas["Report"];

const [baseUrl, secret] = process.argv.slice(2);
const client = createClient<paths>({ baseUrl, headers: { Authorization: `Bearer ${secret}` } });

const refused = await client.POST("/v1/jobs", { body: { topic: "typed", priority: 10 } });
assert.equal(refused.error?.error.code, "Invalid");

const added = await client.POST("/v1/jobs", {
  params: { header: { "Idempotency-Key": "typed" } },
  body: { topic: "typed", params: { n: 21 }, time_limit: "1m", max_attempts: "unlimited" },
});
assert(added.data);

const work = await client.POST("/v1/work", { body: { topics: ["typed"] }, parseAs: "stream" });
assert(work.data);
const input = Readable.from(work.data);
for await (const text of createInterface({ input })) {
  const line: Schemas["WorkLine"] = JSON.parse(text);
  if (line.type !== "job") continue;
  const result = Number(line.params.n) * 2;
  const answer = await client.POST("/v1/work/reports", {
    body: { reports: [{ delivery: line.delivery, outcome: "succeeded", result }] },
  });
  assert.deepEqual(answer.data?.unknown, []);
  break;
}
input.destroy();

const job = await client.GET("/v1/jobs/{id}", {
  params: { path: { id: added.data.id }, query: { wait: 30 } },
});
console.log(job.data?.state, job.data?.result);
