package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/trust/encryption"
)

func newKey() (encryption.Recipients, encryption.Identity) {
	identity := must(encryption.ParseIdentities([]byte(must(age.GenerateHybridIdentity()).String())))[0]
	return must(encryption.ParseRecipients([]string{identity.Recipient})), identity
}

// wantNoSecrets fails if a file in the directory has the key of the CA, or the start of the database.
func (s *site) wantNoSecrets() {
	s.t.Helper()
	ok(s.t, filepath.WalkDir(s.path, func(name string, _ fs.DirEntry, err error) error {
		if b, _ := os.ReadFile(name); bytes.HasPrefix(b, []byte("secret")) || bytes.Contains(b, s.db[:64]) {
			s.t.Errorf("%s is in clear text", name)
		}
		return err
	}))
}

// Write lets a site be the progress of a check, so that it sees the temporary files.
func (s *site) Write(p []byte) (int, error) {
	s.wantNoSecrets()
	return len(p), nil
}

func TestNoSecretReachesAnEncryptedDirectory(t *testing.T) {
	s := newSite(t)
	data := filepath.Join(t.TempDir(), "data")
	to, identity := newKey()
	s.to = to
	s.step = func(string, string) error { s.wantNoSecrets(); return nil }
	s.add(1, "a", "b")
	if s.add(1, "b", "c"); !slices.Equal(s.sent, []string{"c"}) {
		t.Errorf("the second backup fetched %v", s.sent)
	}
	s.want("bc", 2)
	d := must(OpenDir(s.path))
	defer d.Close()
	d.Progress = s
	t.Setenv("TMPDIR", "/dev/null") // as in a pod
	if v := must(d.Check(t.Context(), 0, quiet(), identity))[0]; !v.Good() || !v.Encrypted {
		t.Errorf("check: %+v", v)
	}
	must(d.Restore(t.Context(), 0, data, Options{}, quiet(), identity))
	if key := string(must(os.ReadFile(filepath.Join(data, "tls/ca.key")))); key != "secret" {
		t.Errorf("restored the key %q", key)
	}
}

func TestAnEncryptedDirectoryAcceptsNoClearText(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.add(0, "a")
	s.to, _ = newKey()
	if added := s.add(0, "a"); !slices.Equal(added.Unencrypted, []int{1}) {
		t.Errorf("the points in clear text are %v", added.Unencrypted)
	}
	mark := filepath.Join(s.path, dirMark)
	if text := string(must(os.ReadFile(mark))); text != `{"format": 2}`+"\n" {
		t.Errorf("an older version would accept the mark %s", text)
	}
	s.to = encryption.Recipients{}
	for range 2 { // with the mark, and with a new one
		if _, err := s.try(0, "b"); !errors.Is(err, errClearText) {
			t.Errorf("a backup without recipients: %v", err)
		}
		ok(t, errors.Join(os.Remove(mark), Init(t.Context(), s.path, Owner{})))
	}
	s.want("a", 1, 2)
}

func TestAMarkThatCannotBeChangedIsReplacedAndLocked(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.to, _ = newKey()
	s.step = func(op, name string) error {
		if op == "overwrite" {
			return fs.ErrPermission
		}
		if name == snapshotPath(1) {
			other := must(OpenDir(s.path))
			defer other.Close()
			if err := other.lock(true); !errors.Is(err, ErrBusy) || other.format != encryptedFormat {
				t.Errorf("format %d, second lock: %v", other.format, err)
			}
		}
		return nil
	}
	s.add(0, "a")
}

// encryptedArchive encrypts an archive on its way.
func encryptedArchive(t *testing.T, archive []byte, to encryption.Recipients) ([]byte, error) {
	var out bytes.Buffer
	err := Encrypt(t.Context(), &out, to, func(_ context.Context, w io.Writer) error {
		_, err := w.Write(archive)
		return err
	})
	return out.Bytes(), err
}

func TestAClearArchiveIsEncryptedOnce(t *testing.T) {
	t.Parallel()
	to, identity := newKey()
	other, _ := newKey()
	old := must(os.ReadFile(filepath.Join(sample(t), "site.tar")))
	archive := must(encryptedArchive(t, must(encryptedArchive(t, old, to)), to))
	if v := must(CheckArchive(t.Context(), bytes.NewReader(archive), quiet(), identity)); !v.Good() || !v.Encrypted {
		t.Errorf("check: %+v", v)
	}
	if _, err := encryptedArchive(t, archive, other); !errors.Is(err, errOtherRecipients) {
		t.Errorf("other recipients: %v", err)
	}
	if _, err := encryptedArchive(t, old[:len(old)/2], to); !errors.Is(err, errCutOff) {
		t.Errorf("half an archive: %v", err)
	}
	archive[bytes.Index(archive, []byte("age-encryption.org"))+8000]++
	if v := must(CheckArchive(t.Context(), bytes.NewReader(archive), quiet(), identity)); len(v.Problems) == 0 {
		t.Errorf("a changed byte: %+v", v)
	}
}

func TestAWrongIdentityChangesNothing(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.to, _ = newKey()
	s.add(0, "a")
	d := must(OpenDir(s.path))
	defer d.Close()
	archive := must(encryptedArchive(t, must(os.ReadFile(filepath.Join(sample(t), "site.tar"))), s.to))
	_, wrong := newKey()
	ctx, parent := t.Context(), t.TempDir()
	data := filepath.Join(parent, "new", "data")
	rejected := func(_ any, err error) {
		t.Helper()
		if !errors.Is(err, ErrIdentity) || !strings.Contains(err.Error(), s.to.Names()[0][:shownKeyMax]) {
			t.Errorf("got %v, want the recipient", err)
		}
	}
	for _, identities := range [][]encryption.Identity{nil, {wrong}} {
		rejected(d.Check(ctx, 0, quiet(), identities...))
		rejected(d.Restore(ctx, 0, data, Options{}, quiet(), identities...))
		rejected(CheckArchive(ctx, bytes.NewReader(archive), quiet(), identities...))
		rejected(Restore(ctx, data, Options{}, bytes.NewReader(archive), quiet(), identities...))
	}
	if left := must(os.ReadDir(parent)); len(left) > 0 {
		t.Errorf("a restore has created %v", left)
	}
}

func TestTheScheduleFollowsTheRecipients(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBox(t)
		first, _ := newKey()
		second, _ := newKey()
		restart := func(to encryption.Recipients) {
			b.stop()
			b.to = to
			b.restart()
		}
		for _, to := range []encryption.Recipients{{}, first, second} {
			restart(to)
			b.after(time.Minute, 1)
		}
		restart(second)
		b.after(time.Minute, 0)
		restart(encryption.Recipients{})
		b.after(time.Minute, 1, problem.BackupFailed)
	})
}
