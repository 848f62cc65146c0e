import type { Route } from '../route.js';
import { KEY_ROUTES } from './key-routes.js';
import { LISTING_ROUTES } from './listing-routes.js';
import { LOCK_ROUTES } from './lock-routes.js';
import { MACHINE_ROUTES } from './machine-routes.js';
import { RANGE_ROUTES } from './range-routes.js';
import { SCAN_ROUTE } from './scan-route.js';
import { TENANT_ROUTES } from './tenant-routes.js';
import { TXN_ROUTE } from './txn-route.js';
import { WATCH_ROUTE } from './watch-route.js';
import { WORK_ROUTES } from './work-routes.js';

export const ROUTES: readonly Route[] = [
  ...KEY_ROUTES,
  ...RANGE_ROUTES,
  SCAN_ROUTE,
  TXN_ROUTE,
  ...LOCK_ROUTES,
  WATCH_ROUTE,
  ...MACHINE_ROUTES,
  ...WORK_ROUTES,
  ...LISTING_ROUTES,
  ...TENANT_ROUTES,
];
