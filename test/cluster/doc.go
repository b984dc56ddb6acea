// Package cluster runs several nodes of the real binary, each in its own network namespace, and injects the faults of
// failing machines and networks.
//
//	network.go  namespaces behind one bridge, partitions and packet loss
//	delay.go    delayed packets
//	disk.go     disks that fill and hang
//	cluster.go  starts, joins, isolates and wipes nodes
//	chaos.go    a cluster that serves clients while faults are injected
//	worker.go   the clients' requests, and the checks of the answers (upload.go: pushing blobs)
//	nemesis.go  the faults; machine.go: faults of one machine's network, disk and clock
//	writes.go   the record of acknowledged writes
//	history.go  the clients' operations on tags, which must be linearizable
//	verify.go   the checks at the end of a run
//
// Most tests run in parallel, because they mostly wait. Each test has its own namespaces, so its addresses do not
// collide with those of other tests. Tests that measure how long clients wait do not call t.Parallel, so that they have
// the machine to themselves.
//
// The tests need root, ip, iptables, loop devices and the build tag cluster. Tests that set clocks also need amd64. Run
// make cluster, or make chaos for an hour of faults. README.md lists the faults and the checks.
package cluster
