package match

import (
	"bytes"
	"encoding/json"
	"errors"
	"hash/maphash"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/aquasecurity/trivy-db/pkg/db"
	"go.etcd.io/bbolt"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/blobstore/durable"
)

// open opens the database in dir. Trivy keeps it in a global variable, so a process has only one.
func open(dir string) error {
	if _, err := os.Stat(db.Path(dir)); err != nil { // Trivy would create the directory
		return err
	}
	err := db.Init(dir, db.WithBoltOptions(&bbolt.Options{ReadOnly: true}))
	if _, ofSystem := errors.AsType[syscall.Errno](err); ofSystem {
		return err
	}
	return unusable(err)
}

// An idIndex collects the lines of [scan.IDsFile].
type idIndex struct {
	lines                       []string
	seen                        map[uint64]bool // hashes of the lines, most of which repeat in each release
	seed                        maphash.Seed
	vulnerabilities, advisories int
}

// Index reads every record of the database in dir, writes [scan.IDsFile], and returns the number of vulnerabilities. It
// calls progress after each read.
func Index(dir string, progress func()) (int, error) {
	if err := open(dir); err != nil {
		return 0, err
	}
	defer db.Close()
	x := idIndex{seen: map[uint64]bool{}, seed: maphash.MakeSeed()}
	err := sweepRecords(db.Config{}.Connection(), progress, x.checkFor)
	if err == nil && (x.vulnerabilities == 0 || x.advisories == 0) {
		err = errors.New("it is empty")
	}
	if err != nil {
		return 0, unusable(err)
	}
	slices.Sort(x.lines)
	text := strings.Join(slices.Compact(x.lines), "\n") + "\n"
	return x.vulnerabilities, durable.WriteFile(filepath.Join(dir, scan.IDsFile), []byte(text), 0o600)
}

// checkFor returns the function that adds the records of a top-level bucket.
func (x *idIndex) checkFor(bucket string) recordCheck {
	switch bucket {
	case "vulnerability":
		return x.addVulnerability
	case "data-source", "Red Hat CPE", "vulnerability-id", "vulnerability-detail", "advisory-detail":
		return func(string, []byte) bool { return true }
	}
	return x.addAdvisory
}

func (x *idIndex) add(id string, names ...string) {
	for _, name := range names {
		key := maphash.Comparable(x.seed, [2]string{name, id})
		if !x.seen[key] && id != "" && name != "" && !strings.ContainsAny(name+id, " \n") {
			x.seen[key] = true
			x.lines = append(x.lines, strings.ToUpper(clip(name))+" "+clip(id))
		}
	}
}

func (x *idIndex) addVulnerability(id string, value []byte) bool {
	x.vulnerabilities++
	x.add(id, id)
	if !ofSUSE(id) {
		return json.Valid(value)
	}
	var details struct{ References []string }
	err := json.Unmarshal(value, &details)
	x.add(id, linkedCVEs(details.References)...)
	return err == nil
}

// ofSUSE reports whether an ID is that of an update of SUSE. Its findings have this ID, and only its links name CVEs.
func ofSUSE(id string) bool { return strings.Contains(id, "SUSE-") }

var cvePattern = lazy.Regexp(`CVE-[0-9]{4}-[0-9]{1,19}`)

// linkedCVEs returns each CVE that the links name, once.
func linkedCVEs(links []string) []string {
	ids := cvePattern().FindAllString(strings.Join(links, " "), -1)
	slices.Sort(ids)
	return slices.Compact(ids)
}

func (x *idIndex) addAdvisory(id string, value []byte) bool {
	x.advisories++
	x.add(id, id)
	x.add(id, stringsAt(value, `"VendorIDs"`)...)
	if strings.HasPrefix(id, "RH") { // an erratum of Red Hat lists its CVEs
		for _, cve := range stringsAt(value, `"ID"`) {
			x.add(cve, cve, id)
		}
	}
	return json.Valid(value)
}

// stringsAt returns the IDs that JSON has under a key, alone or in a list, at any depth. Decoding millions of
// advisories would take longer than matching all images.
func stringsAt(text []byte, key string) (ids []string) {
	for {
		_, rest, found := bytes.Cut(text, []byte(key))
		if !found {
			return ids
		}
		var list bool
		text, list = bytes.CutPrefix(bytes.TrimLeft(rest, ": \t\r\n"), []byte("["))
		for more := true; more; more = list {
			rest, found = bytes.CutPrefix(bytes.TrimLeft(text, ", \t\r\n"), []byte(`"`))
			if !found {
				break
			}
			var id []byte
			id, text, _ = bytes.Cut(rest, []byte(`"`))
			ids = append(ids, string(id))
		}
	}
}

// clip limits a text from the database.
func clip(text string) string { return strings.ToValidUTF8(text[:min(len(text), 300)], "") }
