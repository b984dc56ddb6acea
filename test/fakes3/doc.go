// Package fakes3 is an object store in memory, for tests of nodes and clusters. test/storage uses real ones.
package fakes3
