CREATE TABLE `notes` (
	`id` integer PRIMARY KEY NOT NULL,
	`author` text NOT NULL,
	`text` text NOT NULL
);
