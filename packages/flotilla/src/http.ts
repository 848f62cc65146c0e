export * from '@flotilla/http';
