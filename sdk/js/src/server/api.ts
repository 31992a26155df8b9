/** The client of the API for back ends (docs/backends/api.md). Its methods and types are generated from api.proto. */

import { invalid } from "../wire/check.js";
import { procedures } from "./procedures.js";
import type { RequestOptions } from "./request.js";
import type { ErrorDetail, FullApi } from "./schema.js";

export interface ApiOptions {
  /** A token from the nodes' `--api-tokens-file`. A node in development mode needs none. */
  token?: string;
  /** Replaces the global fetch, for example to trust a private certificate authority. */
  fetch?: typeof fetch;
}

/** This is longer than the 10 s after which a node answers with deadline_exceeded. */
const timeoutMs = 15_000;

/** An error response. A request that gets no response fails with the error of fetch instead. */
export class ApiError extends Error {
  override readonly name = "ApiError";

  constructor(
    /** The gRPC code, such as "not_found" or "unavailable". */
    readonly code: string,
    message: string,
    /** The HTTP status. */
    readonly status: number,
    /** Says whether to repeat the request, and when. */
    readonly detail: ErrorDetail,
  ) {
    super(message);
  }
}

/** Returns a client for the API address of any node, such as "http://127.0.0.1:9190". It does not retry requests. */
export function createApi(url: string, { token, fetch: send = fetch }: ApiOptions = {}): FullApi {
  if (!/^https?:\/\//i.test(url)) throw invalid("url must be the API address of a node, with http:// or https://");
  const base = url.replace(/\/$/, "");
  const headers = { "Content-Type": "application/json", ...(token && { Authorization: `Bearer ${token.trim()}` }) };
  const method =
    (path: string) =>
    async (request: object, { signal = AbortSignal.timeout(timeoutMs) }: RequestOptions = {}): Promise<unknown> => {
      const response = await send(base + path, { method: "POST", headers, body: JSON.stringify(request), signal });
      if (!response.ok) throw await errorOf(response);
      return response.json();
    };
  const methods = Object.entries(procedures).map(([name, path]) => [name, method(path)]);
  return Object.fromEntries(methods) as FullApi;
}

interface ErrorBody {
  code?: unknown;
  message?: string;
  details?: { debug?: ErrorDetail }[];
}

async function errorOf(response: Response): Promise<ApiError> {
  const { status } = response;
  const body = (await response.json().catch(() => null)) as ErrorBody | null;
  if (typeof body?.code === "string")
    return new ApiError(body.code, body.message ?? body.code, status, body.details?.[0]?.debug ?? {});
  // The response is not from the API. It may be from a load balancer that has no node.
  const retryable = [502, 503, 504].includes(status);
  const message = `the response has the status ${status} and is not from ringfleet's API`;
  return new ApiError(retryable ? "unavailable" : "unknown", message, status, { retryable });
}
