package scantest

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/scan"
)

// A Row is a record of a database: its buckets, its key, and its JSON.
type Row []string

// Rated returns the details of a vulnerability.
func Rated(id string, severity scan.Severity) Row {
	return Row{"vulnerability", id, fmt.Sprintf(`{"Title":"Title of %s","VendorSeverity":{"nvd":%d}}`, id, severity)}
}

// Fixed returns an advisory of a distribution, such as "debian 13". The version may be "".
func Fixed(release, source, id, version string) Row {
	return Row{release, source, id, fmt.Sprintf(`{"FixedVersion":%q}`, version)}
}

// Patched returns an advisory of a language, such as "npm".
func Patched(language, name, id, version, alias string) Row {
	return Row{language + "::GitHub", name, id, fmt.Sprintf(
		`{"VulnerableVersions":["<%s"],"PatchedVersions":[%[1]q],"VendorIDs":[%q]}`, version, alias)}
}

// Advisories returns advisories for the files of this package. They cover Debian 9 and 13, Ubuntu 16.04 and 24.04,
// Alpine 3.23 and edge, SLES 15.7, and RHEL 9 with the further content set "eus".
func Advisories() []Row {
	const openssl, bash, library = "CVE-2099-0001", "CVE-2099-0002", "CVE-2099-0003"
	return []Row{
		Rated(openssl, scan.High), Rated(bash, scan.Low), Rated(library, scan.Medium),
		Rated("CVE-2022-22965", scan.Critical),
		{"vulnerability", "SUSE-SU-2099:1", `{"References":["https://suse.example/cve/CVE-2099-0004/"]}`},
		Fixed("debian 13", "openssl", openssl, "3.5.2-1"), Fixed("debian 13", "bash", bash, ""),
		Fixed("debian 9", "bash", bash, ""), Fixed("ubuntu 24.04", "bash", bash, ""),
		Fixed("ubuntu 16.04", "bash", bash, ""), Fixed("ubuntu 16.04-ESM", "bash", bash, "9+esm1"),
		Fixed("alpine 3.23", "openssl", openssl, "3.5.2-r0"), Fixed("alpine edge", "openssl", openssl, "3.6.0-r0"),
		Fixed("SUSE Linux Enterprise 15.7", "curl", "SUSE-SU-2099:1", "9-1"),
		{"root.io debian 13", "bash", bash, `{"VulnerableVersions":["<6.root.io"],"PatchedVersions":["6.root.io"]}`},
		{"Red Hat CPE", "repository", "rhel-9-for-x86_64-baseos-rpms", "[1]"},
		{"Red Hat CPE", "repository", "eus", "[2]"},
		{"Red Hat CPE", "nvr", "ubi9-container-9.0-1-x86_64", "[2]"},
		{"Red Hat", "openssl", "RHSA-2099:1", `{"Entries":[
			{"FixedVersion":"0:3.5-1","Affected":[1],"Cves":[{"ID":"CVE-2099-0001","Severity":3}]},
			{"FixedVersion":"0:3.1-1","Affected":[2],"Cves":[{"ID":"CVE-2099-0001","Severity":2}]}]}`},
		{"Red Hat", "bash", bash, `{"Entries":[{"Affected":[1],"Status":5,"Cves":[{"Severity":1}]}]}`},
		Patched("maven", "org.springframework:spring-beans", "CVE-2022-22965", "5.3.18", "GHSA-36p3-wjmg-h94x"),
		Patched("maven", "org.apache.logging.log4j:log4j-core", library, "2.15.0", "GHSA-java"),
		Patched("npm", "lodash", library, "4.17.21", "GHSA-node"),
		Patched("pip", "pyyaml", library, "5.4", "GHSA-python"),
		Patched("rubygems", "rack", library, "2.2.4", "GHSA-ruby"),
		Patched("go", "golang.org/x/net", library, "0.7.0", "GHSA-go"),
		Patched("cargo", "time", library, "0.2.23", "GHSA-rust"),
		Patched("nuget", "newtonsoft.json", library, "13.0.1", "GHSA-dotnet"),
		Patched("composer", "guzzlehttp/psr7", library, "1.8.4", "GHSA-php"),
	}
}

// Database returns the layer of a database. Its media type is [scan.DatabaseType].
func Database(t testing.TB, built time.Time, rows ...Row) []byte {
	return ocitest.Layer(t, DatabaseFile(t, rows...), Metadata(2, built))
}

// Metadata returns the file that describes a database.
func Metadata(schema int, built time.Time) ocitest.File {
	return ocitest.Text("metadata.json",
		fmt.Sprintf(`{"Version":%d,"UpdatedAt":%q}`, schema, built.Format(time.RFC3339Nano)))
}

// DatabaseFile returns the file with the rows of a database.
func DatabaseFile(t testing.TB, rows ...Row) ocitest.File {
	file := filepath.Join(t.TempDir(), scan.DatabaseFile)
	Store(t, file, rows...)
	content, err := os.ReadFile(file)
	check(t, err)
	return ocitest.Text(scan.DatabaseFile, string(content))
}

// Store adds rows to a file, which it creates if needed.
func Store(t testing.TB, file string, rows ...Row) {
	db, err := bbolt.Open(file, 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true})
	check(t, err)
	err = db.Update(func(tx *bbolt.Tx) error {
		for _, row := range slices.SortedStableFunc(slices.Values(rows), byKey) {
			b, key := tx.Cursor().Bucket(), len(row)-2
			for _, name := range row[:key] {
				if b, err = b.CreateBucketIfNotExists([]byte(name)); err != nil {
					return err
				}
			}
			if err := b.Put([]byte(row[key]), []byte(row[key+1])); err != nil {
				return err
			}
		}
		return nil
	})
	check(t, cmp.Or(err, db.Close()))
}

// byKey is the order in which bbolt writes fastest.
func byKey(a, b Row) int { return slices.Compare(a[:len(a)-1], b[:len(b)-1]) }
