// Converts between JavaScript's values and the JSON of docs/reference/gateway.md#values.
import { types } from "node:util";

const MAX_DEPTH = 200; // The gateway's limit is lower. This limit ends a circular reference.
const MAX_TEXT = 16_000;

export class Extension {
  constructor(type, data) {
    this.type = type;
    this.data = data;
  }
}

function base64(bytes) {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("base64");
}

function encodeNumber(number) {
  if (Number.isNaN(number)) return '{"$float":"nan"}';
  if (!Number.isFinite(number)) return `{"$float":"${number > 0 ? "inf" : "-inf"}"}`;
  if (Object.is(number, -0)) return "-0.0";
  // Without the exponent, the number would come back as a bigint.
  return Math.abs(number) > Number.MAX_SAFE_INTEGER ? number.toExponential() : String(number);
}

function encodeString(text) {
  if (!/\p{Surrogate}/u.test(text)) return JSON.stringify(text);
  throw new TypeError("cannot encode a string with a lone surrogate; send bytes instead");
}

/** Returns the members of an object without the braces, and leaves out undefined values. */
export function members(object, encodeValue) {
  return Object.entries(object)
    .filter(([, value]) => value !== undefined)
    .map(([key, value]) => `${encodeString(key)}:${encodeValue(value, key)}`)
    .join(",");
}

/** Returns the JSON text of a value, or throws a TypeError. */
export function encode(value, depth = 0) {
  if (depth > MAX_DEPTH) throw new TypeError("cannot encode a circular or too deeply nested value");
  if (value === null || value === undefined) return "null";
  if (typeof value === "boolean") return String(value);
  if (typeof value === "number") return encodeNumber(value);
  if (typeof value === "string") return encodeString(value);
  if (typeof value === "bigint") {
    if (value >= -(2n ** 63n) && value < 2n ** 64n) return String(value);
    throw new TypeError(`cannot encode ${value}: the limit is 64 bits; send a string instead`);
  }
  if (typeof value !== "object" || value instanceof Promise) {
    throw new TypeError(`cannot encode a value of the type ${value.constructor.name}`);
  }
  if (types.isBoxedPrimitive(value)) return encode(value.valueOf());
  if (value instanceof ArrayBuffer) return encode(new Uint8Array(value));
  if (value instanceof Uint8Array) return `{"$bytes":"${base64(value)}"}`;
  if (value instanceof Date) return `{"$time":"${value.toISOString()}"}`;
  if (value instanceof Extension) {
    return `{"$ext":${encode(value.type)},"$bytes":"${base64(value.data)}"}`;
  }
  const inner = (item) => encode(item, depth + 1);
  if (typeof value.toJSON === "function") return inner(value.toJSON());
  if (!(value instanceof Map) && Symbol.iterator in value) return `[${Array.from(value, inner)}]`;
  const entries = value instanceof Map ? [...value] : Object.entries(value);
  const escaped = entries.map(([key, item]) => [String(key).replace(/^\$/, () => "$$"), item]);
  return `{${members(Object.fromEntries(escaped), inner)}}`;
}

/** Returns the JSON text of a new job or event. Only `params` has typed values. */
export function encodeJob({ payload, ...job }) {
  if (typeof payload === "string") job.payload = payload;
  else if (payload instanceof ArrayBuffer) job.payload_base64 = base64(new Uint8Array(payload));
  else if (ArrayBuffer.isView(payload)) job.payload_base64 = base64(payload);
  else if (payload != null) throw new TypeError("invalid payload: give bytes or a string");
  const encodeOption = (value, key) => {
    if (key === "on_error" && value) return encodeJob(value);
    return key === "params" || typeof value !== "object" ? encode(value) : JSON.stringify(value);
  };
  return `{${members(job, encodeOption)}}`;
}

/** Makes any value a text that the gateway accepts as an error or a log line. */
export function printable(value) {
  return Buffer.from(String(value).slice(0, MAX_TEXT)).toString();
}

function endOfString(text, start) {
  for (let at = text.indexOf('"', start); at >= 0; at = text.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (text[at - 1 - backslashes] === "\\") backslashes++;
    if (backslashes % 2 === 0) return at + 1;
  }
  return text.length;
}

/**
 * Parses JSON for decode(). JSON.parse() would round a large integer, so such an integer becomes
 * {"$time": {"integer": DIGITS}} first. No data from the gateway has that form.
 */
export function parse(text) {
  if (!/[:,[]\s*-?\d{16}/.test(text)) return JSON.parse(text);
  const tokens = /"|-?\d[\d.eE+-]*/g;
  let marked = "";
  let copied = 0;
  for (let token; (token = tokens.exec(text)); ) {
    if (token[0] === '"') {
      tokens.lastIndex = endOfString(text, tokens.lastIndex);
    } else if (/^-?\d+$/.test(token[0]) && !Number.isSafeInteger(Number(token[0]))) {
      marked += `${text.slice(copied, token.index)}{"$time":{"integer":"${token[0]}"}}`;
      copied = tokens.lastIndex;
    }
  }
  return JSON.parse(marked + text.slice(copied));
}

/** Converts a value from parse(). Each key `without` is left out, at any depth. */
export function decode(json, without) {
  if (json === null || typeof json !== "object") return json;
  if (Array.isArray(json)) return json.map((item) => decode(item, without));
  const keys = Object.keys(json).length;
  if (keys === 1 && "$time" in json) {
    return json.$time.integer ? BigInt(json.$time.integer) : new Date(json.$time);
  }
  if (keys === 1 && "$float" in json) return Number(json.$float.replace("inf", "Infinity"));
  if (keys === 1 && "$bytes" in json) return Buffer.from(json.$bytes, "base64");
  if (keys === 2 && "$bytes" in json && "$ext" in json) {
    return new Extension(json.$ext, Buffer.from(json.$bytes, "base64"));
  }
  return Object.fromEntries(
    Object.entries(json)
      .map(([key, item]) => [key.startsWith("$$") ? key.slice(1) : key, decode(item, without)])
      .filter(([key]) => key !== without),
  );
}

/** Converts a result, without the metadata of Python's models. */
export function decodeResult(json) {
  return decode(json, "$corrections");
}
