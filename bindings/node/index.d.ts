// docs/guides/gateway-libraries.md is the manual of this package. All durations are milliseconds,
// except in job options, which go to the gateway as they are.

/**
 * Named values. Beside JSON, a value can be bytes, a Date, NaN, an infinity, a bigint of up to
 * 64 bits, or an Extension. Bytes arrive as a Buffer, and an integer above 2^53 as a bigint.
 */
export type Values = Record<string, any>;

/** A MessagePack extension. */
export class Extension {
  constructor(type: number, data: Uint8Array);
  type: number;
  data: Uint8Array;
}

/** A job to add, or a durable event of a Success. */
export interface NewJob {
  topic: string;
  params?: Values;
  payload?: Uint8Array | string;
  /** Any job option by its name at the gateway, such as `max_attempts: 3` or `delay: "10m"`. */
  [option: string]: unknown;
}

export interface AddedJob {
  id: string;
  /** Another job holds the unique key, and `id` names that job. */
  existed: boolean;
}

export class Client {
  /** `token` is the secret from `headrace gateway token`. The constructor does not connect. */
  constructor(url: string, token: string);

  /**
   * Adds (enqueues) a job. The request is repeated after temporary failures until `timeout` (60 s
   * by default), and a random `idempotencyKey` makes that safe unless you give your own key.
   * Rejects with a TypeError for an invalid value, a GatewayError or a TimeoutError.
   *
   * `idempotencyKey: false` sends no key, so the gateway can use another store. The request is then
   * repeated only if the add has certainly not happened. Any doubt gives an OutcomeUnknownError.
   */
  add(
    job: NewJob,
    options?: { idempotencyKey?: string | false; timeout?: number },
  ): Promise<AddedJob>;

  /**
   * Waits for a job's result, by default without a limit. Rejects with a JobFailedError, a
   * GatewayError or a TimeoutError.
   */
  result(id: string, options?: { timeout?: number }): Promise<any>;
}

/** The gateway has answered with another status than 200. */
export class GatewayError extends Error {
  status: number;
  /** An error code such as "Invalid". The code is empty if a proxy has answered. */
  code: string;
}

/** The job has finished in another state than SUCCEEDED. */
export class JobFailedError extends Error {
  id: string;
  state: string;
}

export class TimeoutError extends Error {}

/** An add without an idempotency key may have happened, so a repeat can add a second job. */
export class OutcomeUnknownError extends Error {}

export interface WorkerOptions {
  /** The URL or path of a module that exports `topics` and `handle`. */
  handler: URL | string;
  /** The number of slots, and the most threads. The default is 1. */
  parallel?: number;
  /** The worker's name in `headrace job show`. The default is the host name and the process ID. */
  label?: string;
  /** Starts the shutdown. */
  signal?: AbortSignal;
  /** The time that running jobs get during a shutdown. The default is 30 s. */
  grace?: number;
  /** Is called whenever a stream has opened. */
  onConnect?: () => void;
  /** Receives the worker's log messages. The default writes to standard error. */
  log?: (message: string) => void;
}

/**
 * Runs jobs until the shutdown has ended. Rejects with a GatewayError if the gateway refuses the
 * worker. The calling thread sends the heartbeats, so do not block that thread.
 */
export function runWorker(client: Client, options: WorkerOptions): Promise<void>;

/** The type of `handle`. Return a result or a Success. Any exception fails the attempt. */
export type Handler = (job: Job) => unknown;

export interface Job {
  readonly id: string;
  readonly topic: string;
  /** The name of this run. */
  readonly delivery: string;
  readonly params: Values;
  readonly payload: Uint8Array;
  readonly headers: Record<string, string>;
  /** The ordering key. */
  readonly key: string | null;
  /** The first attempt is 1. */
  readonly attempt: number;
  readonly lastAttempt: boolean;
  readonly lastError: string | null;
  /** The values that earlier runs have saved. */
  readonly checkpoint: Values;
  /**
   * Aborts when the run must end. The thread is terminated 1 s later. In a loop without `await`,
   * read `job.signal.aborted` each time, because reading `job.signal` updates the signal.
   */
  readonly signal: AbortSignal;
  /** Aborts at the soft time limit, and is updated like `signal`. The job can still succeed. */
  readonly softTimeLimit: AbortSignal;
  /** Progress and log lines are sent about once a second, and before the outcome. */
  progress(done: number, total?: number): void;
  log(line: string): void;
  /** Adds values to the checkpoint, and resolves when the store has the values. */
  saveCheckpoint(values: Values): Promise<void>;
  /** Reads the job's parts in a workflow. */
  parts(): Promise<Part[]>;
}

export interface Part {
  index: number;
  id: string;
  state: string;
  result: any;
  error: string | null;
}

/** Return a Success to store jobs and durable events with the result, or to go on as a workflow. */
export class Success {
  constructor(fields: {
    result?: unknown;
    jobs?: NewJob[];
    events?: NewJob[];
    workflow?: NewJob[];
  });
}

/** Throw a Failure to choose what happens to the job. */
export class Failure extends Error {
  private constructor();
  /** Fails the attempt, and sets the delay before the next attempt. */
  static retry(message: string, after: number): Failure;
  /** The job becomes GIVEN_UP. */
  static giveUp(message: string): Failure;
  /** The job becomes ERROR. */
  static cancel(message: string): Failure;
  /** Requeues the job without counting an attempt. */
  static handBack(after?: number): Failure;
}
