package node_test

import (
	"bytes"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/storage/backup"
	"skerry.dev/skerry/meta"
)

// A backupDisk is a prepared backup directory.
type backupDisk struct {
	t    *testing.T
	path string
}

func newBackupDisk(t *testing.T) backupDisk {
	d := backupDisk{t, t.TempDir()}
	if err := backup.Init(t.Context(), d.path, backup.Owner{}); err != nil {
		t.Fatal(err)
	}
	return d
}

func (d backupDisk) open() *backup.Dir {
	d.t.Helper()
	dir, err := backup.OpenDir(d.path)
	if err != nil {
		d.t.Fatal(err)
	}
	return dir
}

func (d backupDisk) add(n *node) {
	d.t.Helper()
	dir := d.open()
	defer dir.Close()
	_, err := dir.Add(d.t.Context(), socketClient(n.data).BackupChanges, 0)
	n.noError(err)
}

func (d backupDisk) files() []string {
	names, _ := filepath.Glob(filepath.Join(d.path, "revocations-*"))
	return names
}

// restore starts a node from a snapshot. Unless the restore has written a password, it has that of from.
func (d backupDisk) restore(from *node, snapshot int, o backup.Options) (*node, *backup.Report) {
	d.t.Helper()
	dir, data := d.open(), d.t.TempDir()
	defer dir.Close()
	report, err := dir.Restore(d.t.Context(), snapshot, data, o, discardLogger())
	from.noError(err)

	if report.Revocations == nil || report.Revocations.AdminPassword == "" {
		from.noError(os.WriteFile(filepath.Join(data, "admin-password"), []byte(from.password), 0o600))
	}
	return start(d.t, appliance.Config{Data: data}), report
}

func (n *node) canList(user, password string) bool {
	n.t.Helper()
	resp, _ := n.ask(http.MethodGet, n.url+"/v2/team/app/tags/list", "", func(r *http.Request) {
		r.SetBasicAuth(user, password)
	})
	return resp.StatusCode == http.StatusOK
}

func TestARestoreKeepsLaterRevocations(t *testing.T) {
	t.Parallel()
	n, disk, ctx := newNode(t), newBackupDisk(t), t.Context()
	n.push("team/app", "1", []byte("one"))
	n.push("team/app", "bad", []byte("bad"))
	logins := map[string]string{}
	for _, name := range []string{"kept", "deleted", "renewed", "narrowed"} {
		logins[name] = n.robot(name, "registry-editor on team")
	}
	for _, name := range []string{"stays", "left", "disabled", "changed"} {
		_, err := n.client().AddUser(ctx, name, api.UserRequest{Password: "first " + name})
		n.noError(err)
		n.grant(meta.SubjectUser, name, "registry-viewer on team")
		logins[name] = "first " + name
	}
	disk.add(n)

	n.noError(n.client().DeleteToken(ctx, "deleted"))
	renewed, err := n.client().RenewToken(ctx, "renewed")
	n.noError(err)
	n.grant(meta.SubjectToken, "narrowed", "registry-viewer on team/app")
	n.noError(n.client().Revoke(ctx, api.Grant{
		Role: "registry-editor", Kind: meta.SubjectToken, Subject: "narrowed", On: "team",
	}))
	_, err = n.client().DeleteUser(ctx, "left")
	n.noError(err)
	_, err = n.client().EditUser(ctx, "disabled", api.UserEdit{Disabled: new(true)})
	n.noError(err)
	_, err = n.client().SetPassword(ctx, "changed", api.PasswordRequest{Password: "second changed"})
	n.noError(err)
	_, err = n.client().Block(ctx, api.BlockRequest{Image: "team/app:bad"})
	n.noError(err)
	later := n.robot("later", "registry-viewer on team")
	disk.add(n)
	n.stop()

	restored, report := disk.restore(n, 1, backup.Options{})
	for name, secret := range logins {
		if want := name == "kept" || name == "narrowed" || name == "stays"; restored.canList(name, secret) != want {
			t.Errorf("the old secret of %s works: %t", name, !want)
		}
	}
	if !restored.canList("renewed", renewed) || restored.canList("later", later) || len(report.Revocations.Changes) != 7 {
		t.Errorf("the restore reports %+v", report.Revocations)
	}
	restored.wantAs(http.StatusForbidden, logins["kept"], http.MethodGet, "/v2/team/app/manifests/bad", nil)
	restored.wantAs(http.StatusForbidden, logins["narrowed"], http.MethodPost, "/v2/team/app/blobs/uploads/", nil)

	// The restored registry lacks the later token, but has not revoked it. It has revoked another one.
	restored.noError(restored.client().DeleteToken(ctx, "kept"))
	disk.add(restored)
	restored.stop()
	if second, _ := disk.restore(n, 2, backup.Options{}); !second.canList("later", later) ||
		second.canList("kept", logins["kept"]) {
		t.Error("the second snapshot must have its own token, and lack the one that the first copy deleted")
	}
	if again, _ := disk.restore(n, 1, backup.Options{}); again.canList("kept", logins["kept"]) {
		t.Error("a second restore has revived the token that the first copy deleted")
	}
	if revived, _ := disk.restore(n, 1, backup.Options{Revive: true}); !revived.canList("deleted", logins["deleted"]) {
		t.Error("the snapshot was not restored as it was")
	}
}

func TestARestoreLeavesAnAdministrator(t *testing.T) {
	t.Parallel()
	n, disk := newNode(t), newBackupDisk(t)
	n.push("team/app", "1", []byte("one"))
	disk.add(n)
	_, err := n.client().AddUser(t.Context(), "ann", api.UserRequest{Admin: true})
	n.noError(err)
	_, err = n.client().DeleteUser(t.Context(), "admin")
	n.noError(err)
	disk.add(n)

	restored, _ := disk.restore(n, 1, backup.Options{})
	if restored.canList("admin", n.password) || !restored.canList("admin", restored.password) {
		t.Error("admin must have a new password")
	}
}

func TestARestoreWithoutItsFileDropsNothing(t *testing.T) {
	t.Parallel()
	n, disk := newNode(t), newBackupDisk(t)
	n.push("team/app", "1", []byte("one"))
	disk.add(n)
	older, err := os.ReadFile(disk.files()[0])
	n.noError(err)
	secret := n.robot("ci", "registry-viewer on team")
	disk.add(n)

	name := disk.files()[0]
	newer, err := os.ReadFile(name)
	n.noError(err)
	forged := bytes.Replace(newer, []byte(`"sealed":"`), []byte(`"sealed":"AAAA`), 1)
	for _, content := range [][]byte{older, forged, newer[:20], nil} {
		if n.noError(os.WriteFile(name, content, 0o600)); content == nil {
			n.noError(os.Remove(name))
		}
		restored, report := disk.restore(n, 2, backup.Options{})
		if report.RevocationsUnknown == "" || !restored.canList("ci", secret) {
			t.Errorf("with the file %.30q, the restore reports %+v", content, report)
		}
		restored.stop()
	}
}

func TestANodeRecordsARevocationAfterItsLastBackup(t *testing.T) {
	t.Parallel()
	disk := newBackupDisk(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.push("team/app", "1", []byte("one"))
	secret := n.robot("ci", "registry-viewer on team")
	disk.add(n)
	n.stop()

	n = start(t, appliance.Config{Data: n.data, Backup: config.Backup{Dir: disk.path}})
	n.noError(n.client().DeleteToken(t.Context(), "ci"))
	n.stop()
	if files := disk.files(); len(files) == 0 {
		t.Fatal("the directory has no file of revocations")
	}
	if restored, _ := disk.restore(n, 1, backup.Options{}); restored.canList("ci", secret) {
		t.Error("the deleted token works again")
	}
}

func TestARestoreRefusesStolenKeys(t *testing.T) {
	t.Parallel()
	n, disk := newNode(t), newBackupDisk(t)
	disk.add(n)
	_, err := n.client().RotateKey(t.Context(), api.KeyRotation{Compromised: true})
	n.noError(err)
	disk.add(n)

	dir, data := disk.open(), filepath.Join(t.TempDir(), "data")
	defer dir.Close()
	_, err = dir.Restore(t.Context(), 1, data, backup.Options{}, discardLogger())
	if _, left := os.Stat(data); err == nil || !strings.Contains(err.Error(), "--revive") || left == nil {
		t.Errorf("the restore returns %v", err)
	}
	_, err = dir.Restore(t.Context(), 2, data, backup.Options{}, discardLogger())
	n.noError(err)
}

func TestARestoreRefusesTheBucketOfARegistry(t *testing.T) {
	t.Parallel()
	s3 := openS3(t)
	cfg := inBucket(s3, t.TempDir())
	n := start(t, cfg)
	var archive bytes.Buffer
	n.noError(n.client().Backup(t.Context(), &archive))
	n.stop()

	restore := func(o backup.Options) error {
		_, err := backup.Restore(t.Context(), t.TempDir(), o, bytes.NewReader(archive.Bytes()), discardLogger())
		return err
	}
	if err := restore(backup.Options{Storage: cfg.Storage}); !errors.Is(err, backup.ErrBucketUsed) {
		t.Errorf("the restore returns %v", err)
	}

	cfg.Storage.Prefix = "copy"
	n.noError(restore(backup.Options{Storage: cfg.Storage}))
	n.noError(restore(backup.Options{Storage: cfg.Storage})) // no registry has started with the first copy
}
