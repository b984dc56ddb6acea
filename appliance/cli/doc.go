// Package cli is the command line. Each family of commands has its own file. A command is a thin layer over [appliance]
// or over the control API of a running registry.
//
// Package daemon runs skerry serve, and its package settings has the table from which the flags of that command are
// derived. Packages below these do not read settings from files or variables, and do not handle signals.
//
// The exit codes are:
//
//	0  success
//	1  the command failed, or the configuration has a mistake
//	2  the command line has a mistake
//	3  the command did its work and found problems, for example check, scrub or backup
package cli
