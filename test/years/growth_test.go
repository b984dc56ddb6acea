//go:build years

package years_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"go.etcd.io/bbolt"
)

// A sample has what a node uses on one day: the KiB of each entry of the data directory, and the parts below.
type sample map[string]int64

const (
	files     = "(files)"
	openFiles = "(open files)"
	memory    = "(memory)" // in KiB

	bucketPrefix = "bucket " // in bytes
)

// samplesMin is how many days show a trend.
const samplesMin = 60

// limits has the KiB up to which some parts may grow. A life has too few changes to bring them to their final size.
var limits = map[string]int64{"raft": 24 << 10, "meta": 24 << 10, "spare": 8 << 10}

// measure takes the sample of a day.
func (n *node) measure() {
	n.w.rest()
	s := sample{}
	must(n.w.t, fs.WalkDir(os.DirFS(n.Options.Data), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			part, _, _ := strings.Cut(name, "/")
			var stat syscall.Stat_t
			err = syscall.Lstat(filepath.Join(n.Options.Data, name), &stat)
			s[part] += (stat.Size + 1023) >> 10
			s[files]++
		}
		if errors.Is(err, fs.ErrNotExist) { // the node has just removed it
			return nil
		}
		return err
	}))
	open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", n.PID()))
	must(n.w.t, err)
	pages, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", n.PID()))
	must(n.w.t, err)
	var size, resident, shared int64
	_, err = fmt.Sscan(string(pages), &size, &resident, &shared)
	must(n.w.t, err)
	s[openFiles], s[memory] = int64(len(open)), (resident-shared)*int64(os.Getpagesize())>>10
	n.measureRecords(s)
	n.samples = append(n.samples, s)
	for part, limit := range limits {
		if s[part] > limit {
			n.w.fail(part+" of "+n.name, fmt.Errorf("%d KiB, want at most %d", s[part], limit))
		}
	}
}

// measureRecords adds the bytes of each bucket of the database. It omits the activities, the dead letters and the runs,
// which have a fixed limit that a life may not reach.
func (n *node) measureRecords(s sample) {
	t := n.w.t
	must(t, syscall.Kill(n.PID(), syscall.SIGSTOP)) // for a consistent copy
	names, _ := filepath.Glob(filepath.Join(n.Options.Data, "meta", "*.db"))
	if len(names) == 0 {
		t.Fatalf("%s has no database", n.name)
	}
	content, err := os.ReadFile(names[0])
	must(t, errors.Join(err, syscall.Kill(n.PID(), syscall.SIGCONT)))
	copied := filepath.Join(n.w.scratch, "copy.db")
	must(t, os.WriteFile(copied, content, 0o600))
	db, err := bbolt.Open(copied, 0, &bbolt.Options{ReadOnly: true})
	must(t, err)
	defer db.Close()
	must(t, db.View(func(tx *bbolt.Tx) error {
		return tx.ForEach(func(name []byte, bucket *bbolt.Bucket) error {
			return bucket.ForEach(func(key, value []byte) error {
				begins := func(prefix string) bool { return bytes.HasPrefix(key, []byte(prefix)) }
				if !slices.ContainsFunc([]string{"activity/", "WebhookState", "history/run/"}, begins) {
					s[bucketPrefix+string(name)] += int64(len(key) + len(value))
				}
				return nil
			})
		})
	}))
}

// checkGrowth fails if a part has grown from each third of the life to the next.
func (n *node) checkGrowth() {
	if len(n.samples) < samplesMin {
		n.w.t.Logf("%s: growth is not checked, because only %d days were lived", n.name, len(n.samples))
		return
	}
	third := len(n.samples) / 3
	for _, part := range slices.Sorted(maps.Keys(n.samples[len(n.samples)-1])) {
		early := median(n.samples[:third], part)
		middle := median(n.samples[third:2*third], part)
		late := median(n.samples[2*third:], part)
		if late-early > noise(part)/2 {
			n.w.t.Logf("%s: %s: %d, %d, %d", n.name, part, early, middle, late)
		}
		if limits[part] == 0 && min(middle-early, late-middle) > noise(part) {
			n.w.t.Errorf("%s: %s keeps growing", n.name, part)
		}
	}
}

// noise returns the growth of a part that means nothing.
func noise(part string) int64 {
	switch part {
	case files, openFiles:
		return 15
	case memory:
		return 8 << 10
	}
	if strings.HasPrefix(part, bucketPrefix) {
		return 512
	}
	return 64
}

func median(samples []sample, part string) int64 {
	var values []int64
	for _, s := range samples {
		values = append(values, s[part])
	}
	slices.Sort(values)
	return values[len(values)/2]
}
