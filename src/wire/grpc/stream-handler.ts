/** Handles the frames of one HTTP/2 stream of a server: those of a gRPC call or a plain request. */
export interface StreamHandler {
  data(bytes: Uint8Array, start: number, end: number, last: boolean): void;
  reset(): void;
  writable(): void;
}

/** The default for callbacks that the application has not set. */
export function ignore(): void {}
