CREATE TABLE `goals` (
	`id` integer PRIMARY KEY NOT NULL,
	`player` integer NOT NULL,
	`minute` integer,
	FOREIGN KEY (`player`) REFERENCES `players`(`id`) ON UPDATE no action ON DELETE cascade
);
--> statement-breakpoint
ALTER TABLE `teams` ADD `city` text;--> statement-breakpoint
CREATE INDEX `players_by_team` ON `players` (`team`);