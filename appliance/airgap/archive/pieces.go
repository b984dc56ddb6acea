package archive

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"skerry.dev/skerry/appliance/plain"
)

// archiveName reports whether the name of a file ends like that of an archive.
func archiveName(name string) bool {
	switch strings.ToLower(filepath.Ext(name)) {
	case ".tar", ".tgz", ".tbz", ".tbz2", ".txz", ".tzst", ".gz", ".zst", ".xz", ".bz2", ".oci":
		return true
	}
	return false
}

// tarName reports whether the name of a file ends like that of a tar archive, and not just of a compressed file.
func tarName(name string) bool {
	name = strings.ToLower(name)
	return archiveName(name) && (strings.HasPrefix(filepath.Ext(name), ".t") || strings.Contains(name, ".tar."))
}

// A piecePattern describes the names of the pieces of a file: before, then a counter, which is a number or letters,
// then after.
type piecePattern struct {
	before, counter, after string
	sure                   bool // whether the name alone proves that this is a piece; otherwise the content decides
}

// piecePatternOf returns the names of the pieces that a file may belong to. It returns false if the file cannot be a
// piece.
func piecePatternOf(name string) (c piecePattern, is bool) {
	if archiveName(name) { // FILE_0.tar.zst, from older versions of hauler
		m := regexp.MustCompile(`^([^.]+_)(\d+)(\.\w+(?:\.\w+)?)$`).FindStringSubmatch(name)
		if m == nil {
			return c, false
		}
		return piecePattern{before: m[1], counter: m[2], after: m[3]}, true
	}
	m := regexp.MustCompile(`^(.*?)([._-]*(?:part|piece|chunk)?[._-]*)(\d+|[a-z]{2,3})$`).FindStringSubmatch(name)
	if m == nil {
		return c, false
	}
	c = piecePattern{before: m[1] + m[2], counter: m[3]} // FILE.tar.000, FILE.part1, FILE.tar.aa
	if c.before == "" {
		c = piecePattern{before: name[:1], counter: name[1:]} // xaa
	}
	c.sure = (archiveName(m[1]) || len(m[2]) > 3) && (m[3][0] <= '9' || len(m[3]) == 2 && m[3][0] == 'a')
	return c, true
}

// number returns the number of a piece from its counter: aa is 0, ab is 1. It returns -1 if the counter belongs to
// another file.
func (p piecePattern) number(mark string) int {
	digits := p.counter[0] <= '9'
	if len(mark) != len(p.counter) && (!digits || padded(mark) || padded(p.counter)) {
		return -1
	}
	if digits {
		n, err := strconv.ParseUint(mark, 10, 31)
		if err != nil {
			return -1
		}
		return int(n)
	}
	n := 0
	for _, letter := range mark {
		if letter < 'a' || letter > 'z' {
			return -1
		}
		n = n*26 + int(letter-'a')
	}
	return n
}

// padded reports whether a number has leading zeros, so that all numbers have the same length.
func padded(mark string) bool { return len(mark) > 1 && mark[0] == '0' }

// name returns the name of the piece with a number.
func (p piecePattern) name(n int) string {
	if p.counter[0] <= '9' {
		width := 0
		if padded(p.counter) {
			width = len(p.counter)
		}
		return fmt.Sprintf("%s%0*d%s", p.before, width, n, p.after)
	}
	letters := make([]byte, len(p.counter))
	for i := range slices.Backward(letters) {
		letters[i] = 'a' + byte(n%26)
		n /= 26
	}
	return p.before + string(letters) + p.after
}

// pieces returns the names of all pieces, in their order, if a file is one of them. Otherwise it returns the name of
// the file. list must return the names in its directory, and begins must report whether a file begins like an archive.
func pieces(name string, list func() []string, begins func(name string) bool) ([]string, error) {
	c, is := piecePatternOf(name)
	if !is {
		return []string{name}, nil
	}
	there := c.find(list()) // also finds out whether numbers are padded
	if len(there) == 0 {
		return []string{name}, nil
	}
	first := 0
	if c.counter[0] <= '9' && there[0] == 1 {
		first = 1
	}
	if !c.sure && (len(there) < 2 || there[0] != first || begins(c.name(there[1]))) {
		return []string{name}, nil // the number or the letters are just a part of the name
	}
	names := make([]string, len(there))
	for i, n := range there {
		if n != first+i {
			return nil, fmt.Errorf("the piece %s is missing: put it beside %s", c.name(first+i), name)
		}
		names[i] = c.name(n)
	}
	return names, nil
}

// find returns the numbers of the pieces among some names, in their order.
func (p *piecePattern) find(names []string) (there []int) {
	var marks []string
	for _, name := range names {
		mark, begins := strings.CutPrefix(name, p.before)
		mark, ends := strings.CutSuffix(mark, p.after)
		if !begins || !ends || mark == "" {
			continue
		}
		marks = append(marks, mark)
		if padded(mark) && len(mark) == len(p.counter) {
			p.counter = mark
		}
	}
	for _, mark := range marks {
		if n := p.number(mark); n >= 0 && p.name(n) == p.before+mark+p.after {
			there = append(there, n)
		}
	}
	slices.Sort(there)
	if p.counter[0] > '9' { // other files may end in letters too, but their counters are far beyond the sequence
		there = slices.DeleteFunc(there, func(n int) bool { return n > len(there)+26 })
	}
	return there
}

// explain adds the remedy to an error from reading an archive. parts are the pieces of the archive.
func explain(err error, parts []*file) error {
	last := filepath.Base(parts[len(parts)-1].name)
	c, cut := piecePatternOf(last)
	cut = cut && (c.sure || len(parts) > 1)
	var no unknownError
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF) && cut:
		return fmt.Errorf("the archive is truncated: %s is missing, or a piece is incomplete; copy the pieces again (%w)",
			c.name(c.number(c.counter)+1), err)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("the archive is truncated because a copy or download was interrupted: copy it again (%w)", err)
	case errors.As(err, &no), errors.Is(err, plain.ErrLimit), err == nil:
		return err
	}
	return fmt.Errorf("the archive cannot be read: %w", err)
}
