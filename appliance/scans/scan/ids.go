package scan

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sort"
	"strings"
)

// IsCVE reports whether an ID is that of a CVE, in any case of letters.
func IsCVE(id string) bool { return hasPrefixFold(id, "CVE-") }

// LooksLikeID reports whether a text starts like the ID of a vulnerability, in any case of letters.
func LooksLikeID(text string) bool {
	prefixes := []string{"CVE-", "GHSA-", "RHSA-", "SUSE-SU-", "openSUSE-SU-", "DSA-", "DLA-", "PYSEC-", "RUSTSEC-"}
	return slices.ContainsFunc(prefixes, func(p string) bool { return hasPrefixFold(text, p) })
}

func hasPrefixFold(text, prefix string) bool {
	return len(text) >= len(prefix) && strings.EqualFold(text[:len(prefix)], prefix)
}

// Resolve returns the IDs of the vulnerabilities that an ID or an alias stands for, in any case of letters. It returns
// none if the database lacks it. It reads only a few blocks of file, which is an [IDsFile].
//
// The lines of that file are sorted. Each has a name in upper case, a space, and one ID.
func Resolve(file, name string) ([]string, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("look up %s: %w", name, err)
	}
	defer f.Close()
	size, failed := f.Seek(0, io.SeekEnd)
	lines := bufio.NewReader(f)
	next := func() string {
		line, err := lines.ReadString('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			failed = err
		}
		return strings.TrimSuffix(line, "\n")
	}
	lineAfter := func(offset int) string {
		lines.Reset(io.NewSectionReader(f, int64(offset), size))
		if offset > 0 {
			next()
		}
		return next()
	}
	prefix := strings.ToUpper(name) + " "
	first := sort.Search(int(size), func(offset int) bool {
		line := lineAfter(offset)
		return line == "" || line >= prefix
	})
	var ids []string
	for line := lineAfter(first); strings.HasPrefix(line, prefix); line = next() {
		ids = append(ids, line[len(prefix):])
	}
	if failed != nil {
		return nil, fmt.Errorf("look up %s: %w", name, failed)
	}
	return ids, nil
}
