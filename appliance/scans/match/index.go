package match

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/aquasecurity/trivy-db/pkg/db"
	"go.etcd.io/bbolt"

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

// An index collects the lines of [scan.IDsFile].
type index struct {
	lines                       map[string]struct{}
	vulnerabilities, advisories int
}

// Index reads every record of the database in dir, writes [scan.IDsFile], and returns the number of vulnerabilities. A
// damaged page may crash the process.
func Index(dir string) (int, error) {
	if err := open(dir); err != nil {
		return 0, err
	}
	defer db.Close() //nolint:errcheck // it was only read
	x := index{lines: map[string]struct{}{}}
	err := db.Config{}.Connection().View(func(tx *bbolt.Tx) error { return tx.ForEach(x.bucket) })
	if err == nil && (x.vulnerabilities == 0 || x.advisories == 0) {
		err = errors.New("it is empty")
	}
	if err != nil {
		return 0, unusable(err)
	}
	text := strings.Join(slices.Sorted(maps.Keys(x.lines)), "\n") + "\n"
	return x.vulnerabilities, durable.WriteFile(filepath.Join(dir, scan.IDsFile), []byte(text), 0o600)
}

func (x *index) bucket(name []byte, b *bbolt.Bucket) error {
	switch string(name) {
	case "vulnerability":
		return records(b, x.vulnerability)
	case "data-source", "Red Hat CPE", "vulnerability-id", "vulnerability-detail", "advisory-detail":
		return records(b, func(string, []byte) bool { return true })
	}
	return records(b, x.advisory)
}

// records calls valid for each record in a bucket, at any depth.
func records(b *bbolt.Bucket, valid func(key string, value []byte) bool) error {
	return b.ForEach(func(key, value []byte) error {
		switch {
		case value == nil:
			return records(b.Bucket(key), valid)
		case len(value) > 0 && !valid(string(key), value):
			return fmt.Errorf("the record %.100q is damaged", key)
		}
		return nil
	})
}

func (x *index) add(id string, names ...string) {
	for _, name := range names {
		if id != "" && name != "" && !strings.ContainsAny(name+id, " \n") {
			x.lines[strings.ToUpper(clip(name))+" "+clip(id)] = struct{}{}
		}
	}
}

func (x *index) vulnerability(id string, value []byte) bool {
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

func linkedCVEs(links []string) (ids []string) {
	for _, link := range links {
		if id := strings.TrimSuffix(path.Base(link), ".html"); strings.HasPrefix(id, "CVE-") {
			ids = append(ids, id)
		}
	}
	return ids
}

func (x *index) advisory(id string, value []byte) bool {
	x.advisories++
	x.add(id, id)
	if !bytes.Contains(value, []byte(`"VendorIDs"`)) && !bytes.Contains(value, []byte(`"ID"`)) {
		return json.Valid(value)
	}
	var advisory struct {
		VendorIDs []string
		Entries   []struct {
			VendorIDs []string
			Cves      []struct{ ID string } // of an RHSA
		}
	}
	err := json.Unmarshal(value, &advisory)
	x.add(id, advisory.VendorIDs...)
	for _, entry := range advisory.Entries {
		x.add(id, entry.VendorIDs...)
		for _, cve := range entry.Cves {
			x.add(cve.ID, cve.ID, id)
		}
	}
	return err == nil
}

// clip limits a text from the database.
func clip(text string) string { return strings.ToValidUTF8(text[:min(len(text), 300)], "") }
