ALTER TABLE `players` ADD `initial` text GENERATED ALWAYS AS (substr(name, 1, 1)) VIRTUAL;--> statement-breakpoint
ALTER TABLE `teams` DROP COLUMN `city`;--> statement-breakpoint
CREATE VIEW `late_goals` AS select id from goals where minute > 90;