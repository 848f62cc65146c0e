/**
 * The HTTP API as a function from `Request` to `Response`, for your own web server.
 *
 * @module
 */
export * from '@flotilla/http';
