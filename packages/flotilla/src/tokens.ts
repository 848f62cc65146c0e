export * from '@flotilla/tokens';
