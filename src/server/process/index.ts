/**
 * What a server gets from the operating system: time, memory, open files, signals, and systemd.
 * `memory.ts` decides which requests are refused when memory is scarce.
 */
export { loopCpu } from "./cpu.ts";
export { collectGarbage, favour, settleEngine } from "./engine.ts";
export { purgeWarning } from "./etcd-package.ts";
export { heapLimit, heapUsedBytes } from "./heap.ts";
export { type Host, machine, poolThreads } from "./host.ts";
export { commandPath, serverArguments } from "./installation.ts";
export { checkMachine, connectionLimit } from "./machine-checks.ts";
export { cgroupLimitBytes, MemoryGauge } from "./memory.ts";
export { NO_NETWORK } from "./no-network.ts";
export { extendSystemdStart, notifySystemd } from "./notify.ts";
export { memoryUsage, openFiles } from "./process-usage.ts";
export { stopInTime, stopOnSignals } from "./signals.ts";
export { loopTime } from "./time.ts";
export { passwordThreads } from "./password-threads.ts";
