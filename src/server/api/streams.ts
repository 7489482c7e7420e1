/** How handlers of streams wait: the end of the call ends every wait, so that they can clean up. */
import type { Message, ServerCall, Ownership } from "../../wire/grpc/index.ts";

/**
 * Resolves like `waiting`, or to undefined as soon as the call has ended, also if it had ended
 * before. Only one `whileOpen` may wait on a call at a time.
 */
export async function whileOpen<T>(call: ServerCall, waiting: Promise<T>): Promise<T | undefined> {
  const { onClose } = call;
  try {
    return await new Promise<T | undefined>((resolve, reject) => {
      waiting.then(resolve, reject);
      if (!call.isOpen) resolve(undefined);
      call.onClose = (status) => {
        resolve(undefined);
        onClose(status);
      };
    });
  } finally {
    call.onClose = onClose;
  }
}

/**
 * Sends a message, whose bytes then belong to the call unless they are copied. Resolves when the
 * client has capacity for the next message, or the call has ended.
 */
export async function sendPaced(
  call: ServerCall,
  message: Message,
  ownership: Ownership = "owned",
): Promise<void> {
  if (call.send(message, ownership)) return;
  await whileOpen(call, new Promise((drained) => (call.onDrain = drained)));
}
