/**
 * The CPU time of the calling thread, in milliseconds. Node.js before 22.19 cannot measure one
 * thread, so there it is the time of the whole process.
 */
export function threadCpuMs(): number {
  const { user, system } = (process.threadCpuUsage ?? process.cpuUsage)();
  return (user + system) / 1000;
}
