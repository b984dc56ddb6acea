// Command bench runs the same work against Skerry and against distribution's own
// registry, in one run, and prints what each request cost either of them.
//
// Both servers are up at the same time and take turns, slice by slice, so that what
// else the machine does meets both. The figure that counts is server CPU per
// operation: it repeats within a few per cent where wall time repeats within twenty.
// README.md has the results.
//
// It is a program and not a test: it asserts no figure, needs a quiet machine and
// takes minutes. It knows both servers only from outside, by HTTP and /proc.
//
// # Flags
//
// The make targets pass BENCH to this command, and -help lists all flags. Give -dir a real disk, because a sync costs
// nothing on tmpfs. Do not publish the figures of -quick. With -null, Distribution is compared with itself, which shows
// the noise of the machine.
//
// RATIO is the other server's figure divided by Skerry's, as the median of the rounds. Do not trust a row with a wide
// (MIN–MAX). The thresholds in rows.go only mark rows, and never change the exit code. bin/bench-peers.json has all
// samples.
//
// With -before OLD, another skerry program replaces Distribution, and each RATIO should be 0.95 or more. Only this mode
// has the rows for a large registry. The gate should reach 0.97 beside release 1.4.0, with the flags -rows
// "^manifest-(tag|gate)" -rounds 500 -slice 30ms.
//
// # The servers
//
// Both start on loopback with empty directories, log only errors, and keep HTTP/1.1 connections open. Distribution has
// the version in distribution/go.mod, its filesystem driver and its descriptor cache. It creates spans even without an
// exporter. It syncs each small file and directory, but not the directory into which it renames a blob. Skerry syncs
// each blob, its directory, and one log entry for each step. nginx is Debian's, with one worker for each core and the
// same cipher.
//
// # The figures
//
//   - CPU is read 1.5 s after the last write, so that it includes Skerry's checkpoint. The first turn only warms up.
//   - Rates and latencies are the client's wall clock. The latency rows have one client.
//   - Peak RSS includes mapped files. "To disk" is write_bytes of the process. Counting syncs needs strace.
//   - A start lasts from exec until /v2/ responds, and Skerry's /readyz.
//   - Large blobs are random, and pulls come from the page cache.
//   - Many manifests share their blobs, and are written directly into the metadata.
//   - Pages of lists begin at evenly spread positions.
//   - A crowd at Distribution has at most 1000 machines, because each takes megabytes. The cgroup rows need root.
package main
