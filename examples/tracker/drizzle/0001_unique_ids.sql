CREATE TABLE `__new_issues` (
	`id` integer PRIMARY KEY AUTOINCREMENT NOT NULL,
	`title` text NOT NULL,
	`timer` text,
	`reminders` integer DEFAULT 0 NOT NULL
);
--> statement-breakpoint
INSERT INTO `__new_issues` (`id`, `title`, `timer`, `reminders`) SELECT `id`, `title`, `timer`, `reminders` FROM `issues`;
--> statement-breakpoint
DROP TABLE `issues`;
--> statement-breakpoint
ALTER TABLE `__new_issues` RENAME TO `issues`;
