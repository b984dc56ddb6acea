// Package cli is the command line. Each family of commands has its own file. A command is a thin layer over [appliance]
// or over the control API of a running registry.
//
// This package assembles the commands, parses the command line, and provides help and completion. Three large families
// have their own packages: backupcmd, bundlecmd and nodecmd. They do not import each other. Code that several packages
// need belongs in cmdutil.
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
