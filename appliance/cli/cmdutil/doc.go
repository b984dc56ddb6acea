// Package cmdutil has the code that all commands share. It defines no command.
//
// A typical command declares [ConnectFlags] and [OutputFlag]. Its action checks the arguments with [WantArgs], gets a
// client from [Connect], and prints the result with [Show] and [Row]. The action's error selects the exit code: see
// [UsageError] and [ErrFound].
//
//	input             args · files · settings · terminal
//	this registry     connect · contexts · warnings
//	other registries  foreign · authfiles
//	output            output · table · lists · meter
//	errors            errors · notrunning · pod
package cmdutil
