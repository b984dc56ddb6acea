package process

import (
	"io/fs"
	"math"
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
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // without it, there are no cgroups
	for line := range strings.Lines(string(groups)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		switch name, group, _ := strings.Cut(rest, ":"); name {
		case "":
			free = min(free, cgroupFiles{"sys/fs/cgroup", "memory.max", "memory.current", ""}.free(root, group))
		case "memory":
			v1 := cgroupFiles{"sys/fs/cgroup/memory", "memory.limit_in_bytes", "memory.usage_in_bytes", "total_"}
			free = min(free, v1.free(root, group))
		}
	}
	return free
}

// free returns the least free memory of a cgroup and of its parents.
func (c cgroupFiles) free(root fs.FS, group string) int64 {
	free := int64(math.MaxInt64)
	for group = path.Join("/", group); ; group = path.Dir(group) {
		dir := path.Join(c.dir, group)
		if limit, limited := number(root, path.Join(dir, c.limit), ""); limited {
			used, _ := number(root, path.Join(dir, c.usage), "")
			active, _ := number(root, path.Join(dir, "memory.stat"), c.prefix+"active_file ")
			inactive, _ := number(root, path.Join(dir, "memory.stat"), c.prefix+"inactive_file ")
			free = min(free, limit-max(0, used-active-inactive))
		}
		if group == "/" {
			return free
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
