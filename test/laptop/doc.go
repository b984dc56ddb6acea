// Package laptop runs the program for Windows under Debian's wine. It fills a disk for an air gap, and loads that disk
// into a registry on Linux. The program for Linux takes the same steps, and must give the same bundles and errors.
//
//	computer_test.go  runs the program on either system
//	wine_test.go      sets up the emulated Windows
//	trip_test.go      bundles and logins, bad paths, a full disk and Ctrl-C
//	windows_test.go   what differs on Windows
//
// Wine accepts some names that Windows rejects, so the unit tests check names and quoting. This package needs user
// namespaces and the build tag laptop: make laptop.
package laptop
