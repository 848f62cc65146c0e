// Does to the file of a stopped member what a bad disk does.
import { readFileSync, writeFileSync } from 'node:fs';

const PAGE_BYTES = 4096;

/** Fills the page that has this text with zeros. */
export function zeroPage(path: string, text: string): void {
  const file = readFileSync(path);
  const at = file.indexOf(text);
  if (at < 0) throw new Error(`${path} does not have ${text}`);
  const page = at - (at % PAGE_BYTES);
  writeFileSync(path, file.fill(0, page, page + PAGE_BYTES));
}

/** A script for a table of many pages. Its rows are `invoice 1.` to `invoice 2000.` */
export const INVOICES = `CREATE TABLE invoices (text);
  WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < 2000) INSERT INTO invoices SELECT 'invoice ' || i || '.' FROM n`;
