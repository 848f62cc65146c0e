/** CommonJS that uses all three entries of `flotilla`. It defines `greet`, which resolves to 'hello'. */
export const COMMON_JS_EXAMPLE = `const { LocalCluster } = require('flotilla/testing');
const { connect, FlotillaError } = require('flotilla');
const { compare } = require('flotilla/client');
async function greet() {
  if ([connect, compare, FlotillaError].some((one) => typeof one !== 'function')) throw new Error('an export is missing');
  const cluster = await LocalCluster.start({ nodes: 1 });
  await cluster.client.put('greeting', 'hello');
  const text = (await cluster.client.get('greeting')).text();
  const refusal = await cluster.client.put('', '').catch((error) => error);
  await cluster.stop();
  if (!(refusal instanceof FlotillaError)) throw new Error('the entries have different error classes');
  return text;
}
`;
