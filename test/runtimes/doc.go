// Package runtimes runs the manual's commands with the container runtimes of Debian's next release, and with both of
// Docker's image stores. "make runtimes" brings them, and runs the tests, which have the tag runtimes and need root.
// The variable DOCKERD selects another Docker daemon by its full path.
//
// The tests have namespaces of their own, and each gets a fresh /etc, so they run one at a time. No variable names a
// CA: a client trusts only what the manual's steps have installed.
package runtimes
