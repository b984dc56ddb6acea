package process

import (
	"io/fs"
	"math"
	"os"
	"path"
	"strconv"
	"strings"
)

// A cgroupFiles has the names of the files of one version of cgroups.
type cgroupFiles struct{ dir, limit, usage, prefix string }

// freeMemory returns how many bytes may still be used. The page cache counts as free.
func freeMemory(root fs.FS) int64 {
	free := int64(math.MaxInt64)
	if kB, known := number(root, "proc/meminfo", "MemAvailable:"); known {
		free = kB << 10
	}

	for _, c := range limitedCgroups(root) {
		used, _ := number(root, path.Join(c.dir, c.usage), "")
		active, _ := number(root, path.Join(c.dir, "memory.stat"), c.prefix+"active_file ")
		inactive, _ := number(root, path.Join(c.dir, "memory.stat"), c.prefix+"inactive_file ")
		free = min(free, c.bytes-max(0, used-active-inactive))
	}
	return free
}

// MemoryLimit returns the lowest limit of the cgroups of this process, if they have one.
func MemoryLimit() (bytes int64, limited bool) {
	bytes = noLimit
	for _, c := range limitedCgroups(os.DirFS("/")) {
		bytes = min(bytes, c.bytes)
	}
	return bytes, bytes < noLimit
}

// noLimit is below the number by which version 1 of cgroups means that there is no limit.
const noLimit = 1 << 62

// A limitedCgroup is one cgroup with its memory limit.
type limitedCgroup struct {
	cgroupFiles
	bytes int64
}

// limitedCgroups returns the cgroups that limit this process.
func limitedCgroups(root fs.FS) (all []limitedCgroup) {
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // without it, there are no cgroups
	for line := range strings.Lines(string(groups)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		switch name, group, _ := strings.Cut(rest, ":"); name {
		case "":
			all = append(all, cgroupFiles{"sys/fs/cgroup", "memory.max", "memory.current", ""}.limits(root, group)...)
		case "memory":
			v1 := cgroupFiles{"sys/fs/cgroup/memory", "memory.limit_in_bytes", "memory.usage_in_bytes", "total_"}
			all = append(all, v1.limits(root, group)...)
		}
	}
	return all
}

// limits returns a cgroup and its parents, as far as they have a limit.
func (c cgroupFiles) limits(root fs.FS, group string) (all []limitedCgroup) {
	top := c.dir
	for group = path.Join("/", group); ; group = path.Dir(group) {
		c.dir = path.Join(top, group)
		if limit, limited := number(root, path.Join(c.dir, c.limit), ""); limited {
			all = append(all, limitedCgroup{c, limit})
		}
		if group == "/" {
			return all
		}
	}
}

// number returns the number that follows prefix at the beginning of a line of a file.
func number(root fs.FS, file, prefix string) (n int64, found bool) {
	text, _ := fs.ReadFile(root, file) // a missing file has no lines
	for line := range strings.Lines(string(text)) {
		if rest, is := strings.CutPrefix(line, prefix); is {
			n, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 10, 64)
			return n, err == nil
		}
	}
	return 0, false
}
