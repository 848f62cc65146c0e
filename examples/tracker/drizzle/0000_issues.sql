CREATE TABLE `answers` (
	`id` integer PRIMARY KEY NOT NULL,
	`question` text NOT NULL,
	`text` text DEFAULT '' NOT NULL
);
--> statement-breakpoint
CREATE TABLE `issues` (
	`id` integer PRIMARY KEY NOT NULL,
	`title` text NOT NULL,
	`timer` text,
	`reminders` integer DEFAULT 0 NOT NULL
);
--> statement-breakpoint
CREATE TABLE `people` (
	`name` text PRIMARY KEY NOT NULL
);
