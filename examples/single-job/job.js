// Your job goes here. This one keeps its thread busy for JOB_SECONDS.
const end = Date.now() + 1000 * Number(process.env.JOB_SECONDS ?? 0);
while (Date.now() < end);
