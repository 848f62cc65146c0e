export { type EmbeddedServer, serve, type ServeOptions, type TransportSettings, transportsOf } from '@flotilla/node';
