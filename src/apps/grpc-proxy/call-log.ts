import { concatBytes } from "../../common/base/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import type { Message, ServerCall } from "../../wire/grpc/index.ts";
import { decodeMessage, messageToJson, type Schema } from "../../wire/proto/index.ts";
import { statusOf } from "./calls.ts";
import type { Method } from "./methods.ts";

const CONTENT_BYTES_MAX = 64 * 1024;
const SECRETS = /"(password|hashedPassword|token)":"(?:[^"\\]|\\.)*"/g;

/** Logs the messages of a call, without passwords and tokens. Call after `onMessage` is set. */
export function logMessages(call: ServerCall, method: Method, logger: Logger): void {
  const [, service, name] = method.path.split("/");
  const fields = {
    "grpc.service": service,
    "grpc.method": name,
    "peer.address": call.caller.address,
  };
  const logResponse = (message: Message): Message => {
    logger.info("returned response payload logged as grpc.response.content field", {
      "grpc.response.content": contentOf(method.response, message),
      ...fields,
    });
    return message;
  };
  const [receive, reply, send] = [call.onMessage, call.reply.bind(call), call.send.bind(call)];
  call.reply = (message, ownership) => reply(logResponse(message), ownership);
  call.send = (message, ownership) => send(logResponse(message), ownership);
  call.onMessage = (message) => {
    logger.info("received payload logged as grpc.request.content field", {
      "grpc.request.content": contentOf(method.request, message),
      ...fields,
    });
    receive(message, call);
  };
}

function contentOf(schema: Schema<unknown>, message: Message): string {
  const bytes = message instanceof Uint8Array ? message : concatBytes(message);
  if (bytes.length > CONTENT_BYTES_MAX) return `(${bytes.length} bytes)`;
  try {
    return messageToJson(schema, decodeMessage(schema, bytes) as object).replace(
      SECRETS,
      '"$1":"(hidden)"',
    );
  } catch (error) {
    return statusOf(error).message;
  }
}
