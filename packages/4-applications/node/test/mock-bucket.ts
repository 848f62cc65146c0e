import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';

export const MOCK_KEYS = {
  accessKeyId: 'made-up-id',
  secretAccessKey: 'made/up+secret',
  sessionToken: 'made-up-token',
};

/** A bucket on loopback that checks no signature, and lists two entries on a page. */
export interface MockBucket extends AsyncDisposable {
  readonly url: string;
  readonly requests: IncomingMessage[];
  /** Each function answers one request in place of the bucket. */
  readonly faults: ((response: ServerResponse) => void)[];
}

/** @param root The path below which it is served */
export async function mockBucket(root: string = ''): Promise<MockBucket> {
  const objects = new Map<string, Buffer>();
  const requests: IncomingMessage[] = [];
  const faults: MockBucket['faults'] = [];
  const answer = (request: IncomingMessage, body: Buffer, response: ServerResponse): unknown => {
    requests.push(request);
    const fault = faults.shift();
    if (fault !== undefined) return fault(response);
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://127.0.0.1');
    if (!`${pathname}/`.startsWith(`${root}/bucket/`)) return response.writeHead(404).end();
    const key = decodeURIComponent(pathname.slice(`${root}/bucket/`.length));
    if (request.method === 'PUT') objects.set(key, body);
    if (request.method === 'DELETE') objects.delete(key);
    if (request.method !== 'GET') return response.end();
    if (searchParams.has('list-type')) return response.end(pageOf(objects, searchParams));
    const object = objects.get(key);
    if (object === undefined) return refusal(404, 'NoSuchKey')(response);
    const [first, last] = request.headers.range?.match(/\d+/g)?.map(Number) ?? [];
    if (first === undefined || last === undefined) return response.end(object);
    if (first >= object.length) return refusal(416, 'InvalidRange')(response);
    const part = object.subarray(first, last + 1);
    return response.writeHead(206, { 'content-range': `bytes ${first}-${first + part.length - 1}/*` }).end(part);
  };
  const server = createServer((request, response) => {
    buffer(request).then(
      (body) => answer(request, body, response),
      () => response.destroy(),
    );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${root}/bucket/shop`,
    requests,
    faults,
    async [Symbol.asyncDispose]() {
      server.close().closeAllConnections();
      await once(server, 'close');
    },
  };
}

export function refusal(status: number, code: string, more: string = ''): (response: ServerResponse) => void {
  return (response) => void response.writeHead(status).end(`<Error><Code>${code}</Code>${more}</Error>`);
}

function pageOf(objects: ReadonlyMap<string, Buffer>, query: URLSearchParams): string {
  const prefix = query.get('prefix') ?? '';
  const keys = [...objects.keys()].filter((key) => key.startsWith(prefix));
  const entries = [...new Set(keys.map((key) => prefix + key.slice(prefix.length).replace(/\/.*/, '/')))];
  const from = Number(query.get('continuation-token')?.slice(2) ?? 0);
  const page = entries.slice(from, from + 2).map((key) => {
    const text = key.replaceAll('&', '&amp;').replaceAll("'", '&#39;');
    if (key.endsWith('/')) return `<CommonPrefixes><Prefix>${text}</Prefix></CommonPrefixes>`;
    const facts = `<Size>${objects.get(key)?.length}</Size><LastModified>2027-01-03T14:04:00.000Z</LastModified>`;
    return `<Contents><Key>${text}</Key>${facts}</Contents>`;
  });
  const next = `<IsTruncated>${from + 2 < entries.length}</IsTruncated><NextContinuationToken>+=${from + 2}</NextContinuationToken>`;
  return `<ListBucketResult><Name>bucket</Name><Prefix>${prefix}</Prefix>${next}${page.join('')}</ListBucketResult>`;
}
