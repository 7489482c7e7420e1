import * as second from "./second/library.cjs";
import * as first from "quord/client";

// The declarations have no private members or unique symbols, which would tie a type to its copy.
export const copies: [typeof first, Omit<typeof second, "default">] = [second, first];
