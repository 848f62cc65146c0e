// As much of an npm registry as `npm publish`, `npm view` and `npm install` need, in memory and on loopback.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';

/**
 * Starts a registry that ends with the test. `published` has what npm has sent, by the name of the package. It refuses
 * further packages once it has `packagesMax`, and a second version of any.
 */
export async function loopbackRegistry() {
  const registry = { url: '', published: new Map(), packagesMax: Infinity };
  const answer = async (request) => {
    const [name, file] = decodeURIComponent(request.url.slice(1)).split('/-/');
    const known = registry.published.get(name);
    if (request.method === 'PUT') {
      const sent = await json(request);
      if (known !== undefined || registry.published.size >= registry.packagesMax) return [403, '{}'];
      registry.published.set(name, sent);
      return [201, '{}'];
    }
    if (known === undefined) return [404, '{}'];
    const { _attachments: files, ...document } = known;
    return [200, file === undefined ? JSON.stringify(document) : Buffer.from(files[file].data, 'base64')];
  };
  const server = createServer((request, response) => {
    void answer(request).then(([status, body]) => response.writeHead(status).end(body));
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  registry.url = `http://127.0.0.1:${server.address().port}/`;
  return registry;
}
