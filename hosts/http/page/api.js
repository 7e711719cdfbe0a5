// Reads what the server tells under api/.

/** The system accepts connections also for a server that hangs, so a request needs an end. In milliseconds. */
const requestTimeout = 60_000;

/** An answer other than the data, with its HTTP status and the server's explanation. */
export class Refusal extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

/** Returns the JSON at a path, or throws a Refusal. Its status is 0 if the server has not answered before the signal. */
export async function read(path, query, signal) {
  const end = AbortSignal.any([signal, AbortSignal.timeout(requestTimeout)]);
  let response, text;
  try {
    response = await fetch(`api/${path}?${new URLSearchParams(query)}`, { signal: end });
    text = await response.text();
  } catch {
    throw new Refusal(0, 'The server is not responding.');
  }
  if (!response.ok)
    throw new Refusal(response.status, text.trim());
  return JSON.parse(text);
}
