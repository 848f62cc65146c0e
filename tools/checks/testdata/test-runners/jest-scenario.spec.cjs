require('./scenario.cjs')(
  { test, expect, afterEach, timers: jest },
  {
    flotilla: require('flotilla'),
    client: require('flotilla/client'),
    testing: require('flotilla/testing'),
    tokens: require('flotilla/tokens'),
  },
);
