import type { RequestListener } from 'node:http';
import type { Transport } from '@flotilla/transport';

/**
 * By transport: answers the plain HTTP requests on its listeners for pages. It may be set at any time; without one, they
 * get 426. Their origin is not checked, and they come from anywhere, even if their socket is on loopback.
 */
export const PAGE_HTTP_HANDLERS: WeakMap<Transport, RequestListener> = new WeakMap();
