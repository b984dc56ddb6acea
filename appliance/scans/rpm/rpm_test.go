package rpm_test

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/scans/rpm"
	"skerry.dev/skerry/appliance/scans/scantest"
)

const pageSize = 512

func list(database []byte) (all []rpm.Package, err error) {
	content := io.NewSectionReader(bytes.NewReader(database), 0, int64(len(database)))
	err = rpm.List(content, func(p rpm.Package) { all = append(all, p) })
	return all, err
}

// berkeley returns a database with one header, which takes two overflow pages.
func berkeley(order binary.ByteOrder, header []byte) []byte {
	b := make([]byte, 4*pageSize)
	pages := slices.Collect(slices.Chunk(b, pageSize))
	order.PutUint32(b[12:], 0x061561)
	order.PutUint32(b[20:], pageSize)
	order.PutUint32(b[32:], 3)
	hash := pages[1]
	hash[25], pages[2][25], pages[3][25] = 13, 7, 7
	const key, value = 507, 495
	order.PutUint16(hash[20:], 2)
	order.PutUint16(hash[26:], key)
	order.PutUint16(hash[28:], value)
	hash[key], hash[key+1], hash[value] = 1, 1, 3
	order.PutUint32(hash[value+4:], 2)
	order.PutUint32(hash[value+8:], uint32(len(header)))
	order.PutUint32(pages[2][16:], 3)
	copy(pages[3][26:], header[copy(pages[2][26:], header):])
	return b
}

type sample struct {
	database []byte
	want     []rpm.Package
}

// samples has each format. make scans also reads the databases of real distributions.
func samples(t testing.TB) map[string]sample {
	file := "/bin/" + strings.Repeat("a", 500)
	header := scantest.RPM("a", "2", "SUSE", file)
	one := []rpm.Package{{
		Name: "a", Version: "2", Release: "1", Arch: "x86_64", SourceRPM: "a-2-1.src.rpm", Vendor: "SUSE",
		Files: []string{file},
	}}
	sqlite, err := os.ReadFile("testdata/rpmdb.sqlite")
	if err != nil {
		t.Fatal(err)
	}
	var six []rpm.Package
	for i := range 6 {
		six = append(six, rpm.Package{Name: strings.Repeat("a", 256*i+100)})
	}
	return map[string]sample{
		"NDB":           {[]byte(scantest.RPMs(header, header).Content), slices.Repeat(one, 2)},
		"little-endian": {berkeley(binary.LittleEndian, header), one},
		"big-endian":    {berkeley(binary.BigEndian, header), one},
		"SQLite":        {sqlite, six},
	}
}

func TestADatabaseGivesAllPackagesOrAnError(t *testing.T) {
	for name, s := range samples(t) {
		for size := len(s.database); size >= 0; size -= 64 {
			got, err := list(s.database[:size])
			if err != nil && size == len(s.database) || err == nil && !reflect.DeepEqual(got, s.want) {
				t.Fatalf("%s, %d of %d bytes: %v, %v", name, size, len(s.database), got, err)
			}
		}
	}
}

func TestALoopOfPagesIsAnError(t *testing.T) {
	b := samples(t)["big-endian"].database
	binary.BigEndian.PutUint32(b[3*pageSize+16:], 2)
	binary.BigEndian.PutUint32(b[pageSize+503:], 1<<20)
	if _, err := list(b); err == nil {
		t.Error("no error")
	}
}

func FuzzList(f *testing.F) {
	for _, s := range samples(f) {
		f.Add(s.database)
	}
	f.Fuzz(func(t *testing.T, database []byte) {
		if all, _ := list(database); slices.ContainsFunc(all, func(p rpm.Package) bool { return p.Name == "" }) {
			t.Errorf("a package without a name: %v", all)
		}
	})
}
