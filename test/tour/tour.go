package tour

import (
	"testing"
	"time"
)

// A step sets up a feature, and uses it. It may rely on the steps before it.
type step struct {
	name    string
	page    string // of the manual, with the commands
	run     func(*tour)
	prepare func(*tour, Settings) // may be nil
}

func steps() []step {
	return []step{
		{"login", "everyday.md", login, nil},
		{"users and tokens", "access.md", usersAndTokens, nil},
		{"LDAP", "ldap.md", ldap, nil},
		{"OIDC", "oidc.md", oidc, prepareOIDC},
		{"upstream", "caches.md", upstream, nil},
		{"plain names", "machines.md", plainNames, nil},
		{"signed webhook", "webhooks.md", webhook, nil},
		{"image policy", "signatures.md", imagePolicy, nil},
		{"quota", "disk.md", quota, nil},
		{"retention", "disk.md", retention, nil},
		{"undo", "configuration.md", undo, nil},
		{"rules of a team", "access.md", teamRules, nil},
		{"files", "files.md", files, nil},
		{"scans", "scans.md", scans, nil},
		{"site", "sites.md", site, nil},
		{"keys", "keys.md", keys, nil},
		{"next CA", "certificates.md", nextCA, nil},
		{"bundle", "air-gaps.md", bundle, nil},
		{"objects from files", "gitops.md", objectsFromFiles, prepareObjects},
		{"audit log", "access.md", auditLog, prepareAuditLog},
		{"scheduled backup", "backup.md", scheduledBackup, prepareBackups},
		{"encrypted backup", "backup.md", encryptedBackup, nil},
		{"problems", "webhooks.md", problems, nil},
		{"manual", "everyday.md", builtInManual, nil},
		{"status", "", status, nil},
	}
}

// A Use is one way to run Skerry. Its functions fail the test on an error.
type Use struct {
	// IP is the address at which the registry reaches the tour's servers.
	IP string
	// Expose takes the loopback address of a server, and returns IP with a port that leads there until the test ends.
	Expose func(address string) string
	// FileDir, BackupDir and AuditLog are paths as the registry sees them.
	FileDir, BackupDir, AuditLog string
	// Start gives the settings to an empty registry, runs skerry backup init for BackupDir, and waits for all nodes.
	Start func(Settings) Registry
}

// Settings are the part of the configuration that no command can change.
type Settings struct {
	Values map[string]any    // by their keys in skerry.yaml; each is a string or a []string
	Files  map[string]string // the contents of [Use.FileDir], by name
	// Objects are the files for objects-dir, by name. Each has one line with a JSON list, which is also a value of Helm.
	Objects map[string]string
}

// A Registry is the registry under test.
type Registry struct {
	Address        string // HOST:PORT, as the test's process reaches it
	CA             string // in PEM
	User, Password string // of an administrator

	// Exec runs skerry on a node with this standard input, and returns the output.
	Exec func(input, arguments string) (string, error)
	// AuditLog returns the contents of [Use.AuditLog] on all nodes.
	AuditLog func() string
}

// Run takes the tour, and fails the test at the first problem. The features and their servers stay on until the test
// ends, so the caller can continue with a fully configured registry.
func Run(t *testing.T, use Use) {
	t.Helper()
	w := newTour(t, use)
	settings := Settings{Values: map[string]any{}, Files: map[string]string{}, Objects: map[string]string{}}
	for _, s := range steps() {
		if s.prepare != nil {
			w.page = s.page
			s.prepare(w, settings)
		}
	}
	w.registry = use.Start(settings)
	began := time.Now()
	for _, s := range steps() {
		t.Logf("%5.1f s: %s", time.Since(began).Seconds(), s.name)
		w.page = s.page
		s.run(w)
	}
	t.Logf("%5.1f s: end of the tour", time.Since(began).Seconds())
}
