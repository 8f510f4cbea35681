export { Client } from "./src/client.js";
export { GatewayError, JobFailedError, OutcomeUnknownError, TimeoutError } from "./src/errors.js";
export { Failure, Success } from "./src/outcomes.js";
export { Extension } from "./src/values.js";
export { runWorker } from "./src/worker.js";
