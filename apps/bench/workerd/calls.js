// The callers run in the worker, as ours run in the members.

/** Answers with the number of calls that it has made. */
async function work({ kind, from, to, callers, ms }, env, argumentOf) {
  const tenant = (number) => env.TENANTS.getByName(`t${number}`);
  const one = to === from + 1 ? tenant(from) : undefined;
  const end = Date.now() + ms;
  let calls = 0;
  const create = async () => {
    for (let number; (number = from + calls) < to;) {
      calls++;
      await tenant(number).create(number);
    }
  };
  const load = async () => {
    while (Date.now() < end) {
      await (one ?? tenant(from + Math.floor(Math.random() * (to - from))))[kind](argumentOf(kind, env));
      calls++;
    }
  };
  await Promise.all(Array.from({ length: callers }, kind === 'create' ? create : load));
  return calls;
}

export const workerWith = (argumentOf) => ({
  fetch: async (request, env) =>
    Response.json(request.method === 'POST' ? await work(await request.json(), env, argumentOf) : 0),
});
