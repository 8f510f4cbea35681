// Replaces the example's handler. foreign_workers.py describes the parameters.
import { appendFileSync, existsSync } from "node:fs";

export const topics = [process.env.TOPIC];

export function handle({ delivery, id, params, payload = "" }) {
  for (let tick = 0; tick < params.ticks; tick++) {
    appendFileSync(process.env.JOURNAL, `${id} ${delivery} ${process.pid}\n`);
    if (existsSync(`${process.env.JOURNAL}.${id}`)) break;
    if (params.act === "spin") for (const end = Date.now() + 20; Date.now() < end; );
    else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  }
  if (params.act === "crash") process.kill(process.pid, "SIGKILL");
  if (params.act === "fail") throw new Error("out of paper");
  return params.size ? "x".repeat(params.size) : [params.echo, payload.length];
}
