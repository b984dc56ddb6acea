package results

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"skerry.dev/skerry/appliance/scans/scan"
)

// format is the first input of the checksum, so a segment of another format is rebuilt like a corrupt one.
const format = 1

// ErrCorrupt is returned for files that differ from what was written.
var ErrCorrupt = errors.New("the stored results are corrupt")

// A table is a file of a segment.
type table int

const (
	texts table = iota
	vulnerabilities
	packages
	findings
	ids
	members
	images
	tables // their number
)

const wordSize = 4

func (t table) name() string {
	return [tables]string{"text", "vulnerabilities", "packages", "findings", "ids", "members", "images"}[t]
}

// width returns the bytes of a row.
func (t table) width() int {
	return [tables]int{
		texts: 1, vulnerabilities: 2 * wordSize, packages: 7 * wordSize, findings: 5 * wordSize, ids: wordSize,
		members: wordSize,
	}[t]
}

// These are the columns of the tables packages and findings.
const (
	packageFirst, packageFindings, packageText                         = 3, 4, 5
	findingPackage, findingVulnerability, findingSeverity, findingText = 0, 1, 2, 3
)

// These are positions in the text of a package, which starts with its name.
const textSource, textAssumed = 1, 7

// rowData is one or more rows.
type rowData []byte

func (d rowData) at(i int) uint32 { return binary.LittleEndian.Uint32(d[i*wordSize:]) }

// hash ignores the spelling. Different names can have the same hash.
func hash(name string) uint32 { return crc32.ChecksumIEEE([]byte(scan.Fold(name))) }

// A reader reads from a segment. After an error it returns zeros, so the caller checks err once, at the end.
type reader struct {
	*Segment
	blocks *blockCache // may be nil
	err    error
}

func (r *reader) fill(w rowData, t table, first uint32) rowData {
	if r.err == nil {
		if err := r.blocks.readAt(r.Segment, t, w, int64(first)*int64(t.width())); err != nil {
			r.err = fmt.Errorf("%w: read %s: %w", ErrCorrupt, t.name(), err)
		}
	}
	return w
}

func (r *reader) row(t table, n uint32) rowData { return r.fill(make(rowData, t.width()), t, n) }

// strings returns a text, which must have at least so many strings.
func (r *reader) strings(offset, length uint32, least int) []string {
	if int64(offset)+int64(length) > r.sizes[texts] {
		length = 0
	}
	raw := r.fill(make(rowData, length), texts, offset)
	text := string(raw)
	all := make([]string, 0, least)
	for at := 0; at < len(raw); {
		n, size := binary.Uvarint(raw[at:])
		at += size
		if size <= 0 || n > uint64(len(raw)-at) {
			break
		}
		all = append(all, text[at:at+int(n)])
		at += int(n)
	}
	if len(all) < least && r.err == nil {
		r.err = ErrCorrupt
	}
	return all[:max(len(all), least)]
}

// find returns the rows that have one of the hashes in their first columns.
func (r *reader) find(t table, columns int, hashes map[uint32]bool) (rows []uint32) {
	const rowsAtOnce, sieveBits = 8192, 1 << 16
	var sieve bitSet // spares the map for most rows
	for h := range hashes {
		sieve.add(h % sieveBits)
	}
	width := t.width()
	total := int(r.sizes[t]) / width
	buffer := make(rowData, min(total, rowsAtOnce)*width)
	for first := 0; first < total; first += rowsAtOnce {
		n := min(total-first, rowsAtOnce)
		r.fill(buffer[:n*width], t, uint32(first))
		for i := range n {
			for column := range columns {
				if h := buffer[i*width:].at(column); sieve.has(h%sieveBits) && hashes[h] {
					rows = append(rows, uint32(first+i))
					break
				}
			}
		}
	}
	return rows
}

// checksum reads all files, and notes their sizes.
func (s *Segment) checksum() (uint32, error) {
	sum := crc32.NewIEEE()
	_, _ = fmt.Fprintln(sum, format) // a hash never fails
	for t, f := range s.files {
		size, err := io.Copy(sum, f)
		if err != nil {
			return 0, fmt.Errorf("read results: %w", err)
		}
		s.sizes[t] = size
	}
	return sum.Sum32(), nil
}

type bitSet []uint64

func (b *bitSet) add(n uint32) {
	for int(n/64) >= len(*b) {
		*b = append(*b, 0)
	}
	(*b)[n/64] |= 1 << (n % 64)
}

func (b *bitSet) has(n uint32) bool { return int(n/64) < len(*b) && (*b)[n/64]&(1<<(n%64)) != 0 }
