// Fetches JSON from the server's api/ endpoints.

/** In milliseconds. The OS accepts connections even for a hung server, so requests need a timeout. */
const requestTimeout = 60_000;

/** An error response, with its HTTP status and the server's explanation. */
export class Refusal extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }

  /** Whether the server has answered the question. Otherwise it is only unable to answer at the moment. */
  get isFinal() {
    return this.status >= 400 && this.status < 500;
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
  if (response.status === 414)
    throw new Refusal(414, 'The path or the search is too long for the console.');
  if (!response.ok)
    throw new Refusal(response.status, text.trim());
  return JSON.parse(text);
}
