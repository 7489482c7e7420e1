/**
 * Reads the Server-Sent Events of `/v1/watch`, whose data is always one line. `EventSource` is not
 * used, because it cannot send the session's token. Resolves at the end of the stream, and closes
 * the stream if the callback throws.
 */
export async function readEvents(
  body: ReadableStream<Uint8Array>,
  onEvent: (name: string, data: string) => void,
): Promise<void> {
  const reader = body.getReader();
  const decoder = new TextDecoder();
  let name = "";
  let rest = "";
  try {
    for (let read = await reader.read(); !read.done; read = await reader.read()) {
      const lines = decoder.decode(read.value, { stream: true }).split("\n");
      lines[0] = rest + lines[0];
      rest = lines.pop()!;
      for (const line of lines) {
        if (line.startsWith("event: ")) name = line.slice("event: ".length);
        else if (line.startsWith("data: ")) onEvent(name, line.slice("data: ".length));
      }
    }
  } finally {
    reader.cancel().catch(() => {});
  }
}
