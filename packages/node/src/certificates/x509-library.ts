// The library needs this polyfill before it loads. Only `flotilla cert` imports it: servers just read certificates.
import 'reflect-metadata';

export * as x509 from '@peculiar/x509';
