// Package updatestest asks an update service as the Cluster Version Operator of OpenShift does, for tests.
package updatestest
