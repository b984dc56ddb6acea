//go:build !race

package node_test

import (
	"bytes"
	"crypto/fips140"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"filippo.io/age"
	"golang.org/x/crypto/bcrypt"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/fips/fipstest"
	"skerry.dev/skerry/appliance/storage/backup"
	"skerry.dev/skerry/appliance/trust/encryption"
)

// newIdentity returns a key for backups.
func newIdentity(t *testing.T) encryption.Identity {
	t.Helper()
	key, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	all, err := encryption.ParseIdentities([]byte(key.String()))
	if err != nil {
		t.Fatal(err)
	}
	return all[0]
}

// awaitBcrypt waits until the status of a node lists exactly these users with a bcrypt hash.
func awaitBcrypt(t *testing.T, c *api.Client, want string) {
	t.Helper()
	succeeds(t, "the users with bcrypt", func() error {
		s, err := c.Status(t.Context())
		if err != nil || s.FIPS == nil {
			return errors.Join(err, errors.New("no FIPS status"))
		}
		if _, got, _ := strings.Cut(strings.Join(s.FIPS.Outside, "\n"), "log in: "); got != want || s.FIPS.Mode != "only" {
			return fmt.Errorf("%+v, want %q", s.FIPS, want)
		}
		return nil
	})
}

func TestThreeNodesWorkWithOnlyApprovedAlgorithms(t *testing.T) {
	t.Parallel()
	fipstest.Run(t, "only", func(t *testing.T) {
		ctx := t.Context()
		var identity encryption.Identity
		fips140.WithoutEnforcement(func() { identity = newIdentity(t) })
		s, addresses := &restartableCluster{t: t}, freeAddresses(t, 3)
		for i, recipients := range [][]string{nil, nil, {identity.Recipient}} {
			cfg := s.next(addresses[i])
			cfg.Election = quickVoters
			cfg.Backup.Recipients = recipients
			runNode(t, cfg)
			s.cfgs = append(s.cfgs, cfg)
		}
		s.recorded(addresses)
		layer := []byte("layer")
		s.takesPush(0, string(layer))

		old, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
		_, annErr := s.local(0).AddUser(ctx, "ann", api.UserRequest{Password: "secret"})
		_, bobErr := s.local(0).AddUser(ctx, "bob", api.UserRequest{PasswordHash: string(old)})
		if err := errors.Join(err, annErr, bobErr); err != nil {
			t.Fatal(err)
		}
		for i := range addresses {
			awaitBcrypt(t, s.local(i), "bob")
			s.public(i).pull(layer)
		}
		s.logIn(1, "bob")
		awaitBcrypt(t, s.local(2), "")
		s.logIn(2, "bob")

		var archive bytes.Buffer
		succeeds(t, "a node without the setting encrypts", func() error {
			if !strings.Contains(s.public(1).status(), identity.Recipient) { //nolint:contextcheck // it uses the test's
				return errors.New("it has no recipient")
			}
			archive.Reset()
			return s.local(1).Backup(ctx, &archive)
		})
		for _, secret := range []string{"PRIVATE KEY", "pbkdf2", "team/app"} {
			if bytes.Contains(archive.Bytes(), []byte(secret)) {
				t.Errorf("the archive has %q", secret)
			}
		}
		r, err := backup.Restore(ctx, t.TempDir(), backup.Options{}, &archive, discardLogger(), identity)
		if err != nil || !r.Encrypted || r.Blobs != 1 {
			t.Errorf("restored %+v: %v", r, err)
		}
	})
}

func TestS3WorksInFIPSModeAndIsReported(t *testing.T) {
	t.Parallel()
	fipstest.Run(t, "only", func(t *testing.T) {
		bucket := config.Storage{Kind: "s3", Bucket: "images", Endpoint: openS3(t).url, KeyID: "good", Key: "0123456789"}
		n := start(t, appliance.Config{Data: t.TempDir(), Storage: bucket})
		n.push("team/app", "1", []byte("layer"))
		n.awaitStatus("MD5 checksums of uploads to S3")
	})
}

// logIn waits until node i accepts the password "secret" of a user.
func (s *restartableCluster) logIn(i int, user string) {
	s.t.Helper()
	n := s.public(i)
	succeeds(s.t, "the login of "+user, func() error {
		req, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, n.url+"/v2/", nil)
		if err != nil {
			return err
		}
		req.SetBasicAuth(user, "secret")
		resp, err := n.over.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return errors.New(resp.Status)
		}
		return nil
	})
}
