module bench/dragonboat

go 1.27

require (
	bench/load v0.0.0
	// Version 4 has no release, so it is named by a commit.
	github.com/lni/dragonboat/v4 v4.0.0-20240618143154-6a1623140f27
)

replace bench/load => ../load
