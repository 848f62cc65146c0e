// What a bundler for browsers finds under the name `flotilla`. A file with a machine's definition thus works everywhere.
export * from './client.js';
export { defineMachine } from '@flotilla/machine';
