// Package sitestest runs a centre and its sites in one process, for tests in a bubble of testing/synctest.
//
// The metadata, the importer, bundles, and the packages centre, agent and carrier are real. This package stands in for
// the log, the blob store, the network, /v2/, the command line, and package node. test/sites has the real ones.
package sitestest
