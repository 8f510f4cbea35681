// foreign_workers.py describes the parameters.
import { appendFileSync, existsSync } from "node:fs";
import { setImmediate } from "node:timers/promises";
import { Failure, Success } from "headrace";

export const topics = [process.env.TOPIC];

export function typesOf(values) {
  const names = Object.entries(values).map(([key, it]) => [key, it?.constructor.name ?? "null"]);
  return Object.fromEntries(names);
}

function describe({ params, payload, headers, attempt, checkpoint }) {
  return { params, payload, headers, attempt, checkpoint, types: typesOf(params) };
}

function failLater(way) {
  const fail = () => {
    throw new Error("out of stamps");
  };
  const timer = setInterval(() => {
    if (!existsSync(`${process.env.JOURNAL}.stray`)) return;
    clearInterval(timer);
    if (way === "rejection") setImmediate().then(fail);
    else fail();
  }, 20);
}

export async function handle(job) {
  const { id, delivery, topic, params } = job;
  if (job.checkpoint.saved) return describe(job);
  for (let tick = 0; tick < params.ticks; tick++) {
    appendFileSync(process.env.JOURNAL, `${id} ${delivery} ${process.pid}\n`);
    if (existsSync(`${process.env.JOURNAL}.${id}`)) break;
    if (params.act === "notice" && job.softTimeLimit.aborted) return "late";
    if (params.act === "tidy" && job.signal.aborted) return job.saveCheckpoint({ saved: true });
    if (params.yields) await setImmediate();
    const end = Date.now() + 20;
    if (params.act === "spin") while (Date.now() < end) job.progress(tick, 1000);
    else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  }
  switch (params.act) {
    case "describe":
      return describe(job);
    case "crash":
      return process.kill(process.pid, "SIGKILL");
    case "fail":
      throw new Error("out of paper");
    case "retry":
      if (job.attempt === 1) throw Failure.retry("out of paper", 10);
      return [job.attempt, job.lastError];
    case "give_up":
      throw Failure.giveUp("out of paper");
    case "cancel":
      throw Failure.cancel("out of paper");
    case "resume":
      job.log("halfway");
      await job.saveCheckpoint({ saved: params.echo });
      throw Failure.handBack(10);
    case "unencodable":
      return { callback() {} };
    case "stray":
      failLater(params.echo);
      return params.waits && new Promise(() => {});
    case "number":
      return Object(globalThis[params.echo[0]](params.echo[1]));
    case "follow":
      return new Success({ result: 1, jobs: [{ topic: params.echo, params: { from: id } }] });
    case "split":
      return new Success({
        workflow: [
          { topic, params: { act: "join" } },
          ...params.echo.map((echo) => ({ topic, params: { echo }, parent: 1 })),
        ],
      });
    case "join":
      return (await job.parts()).map((part) => part.result);
  }
  return params.size ? "x".repeat(params.size) : [params.echo, job.payload.length];
}
