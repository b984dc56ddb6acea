// Package years lets registries live for eleven years without a visit (I17). Its tests have the tag years.
//
//	make years
//	make years LIFE=Box YEARS='-years 2 -every 7'
//	make years YEARS='-program /tmp/older'    # the script build also works in an older checkout
//
// The program is a variant whose wall clock, monotonic clock, timers and blob file times move together when the test
// says so. The test moves them only while the nodes rest. It lives through the first days, and then through one day
// in 45; the other days pass in one step. A power cut is SIGKILL. Disks are small tmpfs mounts, in namespaces that have
// no network except loopback.
//
// A life fails if:
//
//   - a pull fails or is stale, with the CA file and the docker login of the first day;
//   - a push fails without an earlier warning that names the remedy;
//   - an unexpected problem stays in the status;
//   - retention leaves old tags;
//   - a part of the data directory or of the database, the memory or the open files keep growing with constant live
//     data.
//
// A timer fires only once in a step, so growth that comes with each minute is undercounted. A step also causes
// elections and time-outs. So each check is repeated for some simulated minutes, and shorter faults go unnoticed.
package years
