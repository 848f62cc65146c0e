// A query parameter by which a client and a listener recognise that both use this package. A browser's WebTransport
// cannot send custom header fields.
const PARAMETER = 'quic-transport-ponyfill=1';

/** Adds the parameter to a path. */
export function withFramingParameter(path: string): string {
  return `${path}${path.includes('?') ? '&' : '?'}${PARAMETER}`;
}

/** Removes the parameter from a path and reports whether it was there. */
export function takeFramingParameter(path: string): { readonly path: string; readonly framed: boolean } {
  const mark = path.indexOf('?');
  if (mark < 0) return { path, framed: false };
  const parameters = path.slice(mark + 1).split('&');
  const kept = parameters.filter((parameter) => parameter !== PARAMETER);
  const query = kept.length === 0 ? '' : `?${kept.join('&')}`;
  const framed = kept.length < parameters.length;
  return framed ? { path: `${path.slice(0, mark)}${query}`, framed } : { path, framed };
}
