import type { View } from "../../../common/command-line/index.ts";
import { api, encodeMessage, type Init, type Schema } from "../../../wire/proto/index.ts";
import { messageJson } from "../../keys/index.ts";
import type { AnswerLines } from "./fields.ts";

/** How to print an answer in each format of `--write-out` that its command supports. */
export type AnswerView = View<AnswerLines>;

/** A view whose JSON and protobuf are the message itself. */
export function messageView<T>(
  schema: Schema<T>,
  message: T,
  rest: Omit<AnswerView, "json" | "protobuf">,
): AnswerView {
  return {
    json: () => messageJson(schema, message),
    protobuf: () => encodeMessage(schema, message as Init<T>),
    ...rest,
  };
}

/** A view of an answer that only has a header: people see a sentence instead. */
export function doneView<T extends { readonly header: api.ResponseHeader | undefined }>(
  schema: Schema<T>,
  answer: T,
  sentence: string,
): AnswerView {
  return messageView(schema, answer, {
    simple: (page) => page.line(sentence),
    fields: (lines) => lines.header(answer.header),
  });
}

/**
 * The non-zero fields of a header, to be spread into the top level of a JSON object. etcdctl prints
 * most answers about leases in that way.
 */
export function headerMembers(header: api.ResponseHeader | undefined): Record<string, unknown> {
  const { clusterId = 0n, memberId = 0n, revision = 0, raftTerm = 0 } = header ?? {};
  return {
    cluster_id: clusterId || undefined,
    member_id: memberId || undefined,
    revision: revision || undefined,
    raft_term: raftTerm || undefined,
  };
}

export function headerBytes(header: api.ResponseHeader | undefined): Uint8Array {
  return encodeMessage(api.ResponseHeader, header ?? {});
}
