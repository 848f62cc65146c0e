PRAGMA foreign_keys=OFF;--> statement-breakpoint
CREATE TABLE `__new_players` (
	`id` integer PRIMARY KEY NOT NULL,
	`team` integer NOT NULL,
	`name` text DEFAULT 'nobody' NOT NULL,
	`joined` text DEFAULT (datetime('now')),
	FOREIGN KEY (`team`) REFERENCES `teams`(`id`) ON UPDATE no action ON DELETE cascade
);
--> statement-breakpoint
INSERT INTO `__new_players`("id", "team", "name", "joined") SELECT "id", "team", "name", "joined" FROM `players`;--> statement-breakpoint
DROP TABLE `players`;--> statement-breakpoint
ALTER TABLE `__new_players` RENAME TO `players`;--> statement-breakpoint
PRAGMA foreign_keys=ON;--> statement-breakpoint
CREATE INDEX `players_by_team` ON `players` (`team`);--> statement-breakpoint
CREATE TABLE `__new_teams` (
	`id` integer PRIMARY KEY AUTOINCREMENT NOT NULL,
	`name` text NOT NULL,
	`plan` text DEFAULT 'paid',
	`city` text
);
--> statement-breakpoint
INSERT INTO `__new_teams`("id", "name", "plan", "city") SELECT "id", "name", "plan", "city" FROM `teams`;--> statement-breakpoint
DROP TABLE `teams`;--> statement-breakpoint
ALTER TABLE `__new_teams` RENAME TO `teams`;--> statement-breakpoint
CREATE UNIQUE INDEX `teams_name_unique` ON `teams` (`name`);--> statement-breakpoint
CREATE TABLE `__new_goals` (
	`id` integer PRIMARY KEY NOT NULL,
	`player` integer NOT NULL,
	`minute` integer,
	FOREIGN KEY (`player`) REFERENCES `players`(`id`) ON UPDATE no action ON DELETE cascade,
	CONSTRAINT "in_game" CHECK(minute <= 120)
);
--> statement-breakpoint
INSERT INTO `__new_goals`("id", "player", "minute") SELECT "id", "player", "minute" FROM `goals`;--> statement-breakpoint
DROP TABLE `goals`;--> statement-breakpoint
ALTER TABLE `__new_goals` RENAME TO `goals`;