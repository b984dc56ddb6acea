// Package deletions checks that this program deletes the same as an older release. Run it with make deletions.
//
// In each round, the older program fills a random registry. Both programs then get a copy of its data directory, and
// run the same previews, retention, pruning, deletions and collections. After each command, their output, exit codes,
// tags, manifests and blob files must be equal. The file output_test.go lists the exceptions, such as times.
//
// A round also fails if one of these jobs has deleted nothing, or if nothing is left. Its seed repeats its content and
// its commands. The registries are single nodes without caches. Each age limit selects all images or none.
package deletions
