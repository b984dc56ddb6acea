//go:build sites

package sites_test

import (
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/skerry"
	"skerry.dev/skerry/tls"
)

// The files of a data directory and the secrets in its metadata, by what the test below expects of them. A new one
// must be entered here, and if it is a credential, skerry key rotate --compromised must replace it or name it (I16).
var (
	tried = regexp.MustCompile(`^(admin-password|tls|node\.key|meta|raft|spare|logins|` +
		`token-signing|token-keys|trust|centre|centre-keys|join/.*)$`)
	harmless = regexp.MustCompile(`^(lock|skerry\.sock|node-id|members?|node-keys|addresses|position|conditions|` +
		`storage|storage-disk|scrub|scans|pulls|missing|backups|` +
		`cluster-id|storage-owner|epoch.*|upgraded.*|adoptable|nodekey/.*|activity/.*|last-backup|backup.*|` +
		`sessionepoch/.*|history/.*|registry-http)$`) // the last one signs the state of an upload, which also needs a login
)

// stopped returns a registry for a data directory, and does not start it.
func stopped(t *testing.T, data string, args ...string) *registry {
	return &registry{t: t, Server: skerry.New(t, skerry.Options{
		Data: data, Env: []string{"SKERRY_DATA=" + data}, Args: args,
	})}
}

// refused starts the registry, and waits until its log has a text.
func (r *registry) refused(text string) {
	r.t.Helper()
	must(r.t, r.Launch())
	r.Await(text, func() error {
		if !strings.Contains(r.Log(), text) {
			return errors.New(r.Log())
		}
		return nil
	})
	r.Kill()
}

// grant returns the tokens that the token service gives for a form.
func (r *registry) grant(form url.Values) (bearer http.Header, refresh string, err error) {
	form.Set("scope", "repository:team/app:pull")
	form.Set("client_id", "test")
	form.Set("access_type", "offline")
	resp, err := r.Client().PostForm(r.URL+"/token", form)
	if err != nil {
		return nil, "", err
	}
	defer resp.Body.Close()
	var got struct {
		Access  string `json:"access_token"`
		Refresh string `json:"refresh_token"`
	}
	if err := json.NewDecoder(resp.Body).Decode(&got); err != nil || got.Access == "" {
		return nil, "", errors.New(resp.Status)
	}
	return http.Header{"Authorization": {"Bearer " + got.Access}}, got.Refresh, nil
}

func login(user, password string) url.Values {
	return url.Values{"grant_type": {"password"}, "username": {user}, "password": {password}}
}

// asNode connects to r as a node with a CA and a node key from a data directory. It trusts the real key of r.
func (r *registry) asNode(data, server string) error {
	peers, err := tls.OpenPeers(tls.PeersConfig{
		Dir: filepath.Join(data, "tls"), KeyFile: filepath.Join(data, "node.key"), Server: server,
		Log: slog.New(slog.DiscardHandler),
	})
	must(r.t, err)
	defer peers.Close()
	var file struct {
		List struct{ Keys map[string]string }
	}
	if text, err := os.ReadFile(filepath.Join(r.Options.Data, "node-keys")); err == nil {
		must(r.t, json.Unmarshal(text, &file))
		peers.SetNodeKeys(file.List.Keys, true)
	}
	conn, err := peers.Dial(r.t.Context(), tls.ProtocolPeer, r.Addr, "")
	switch {
	case err == nil:
		return conn.Close()
	case errors.Is(err, tls.ErrDuplicate): // only a node with the right key gets so far
		return nil
	case !errors.Is(err, tls.ErrRefused):
		r.t.Fatalf("the node has not decided: %v", err)
	}
	return err
}

func read(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return strings.TrimSpace(string(text))
}

// checkKnown fails if a stopped data directory has a file or a secret that this test does not know.
func checkKnown(t *testing.T, data string) {
	t.Helper()
	db, err := meta.OpenDB(meta.DBConfig{Dir: filepath.Join(data, "meta"), Log: slog.New(slog.DiscardHandler)})
	must(t, err)
	names, err := db.Secrets("")
	must(t, errors.Join(err, db.Close()))
	files, err := os.ReadDir(data)
	must(t, err)
	for _, f := range files {
		names = append(names, f.Name())
	}
	for _, name := range names {
		if !tried.MatchString(name) && !harmless.MatchString(name) {
			t.Errorf("%s is in the data directory, and this test does not know whether it is a credential", name)
		}
	}
}

func TestAfterACompromiseEachOldCredentialIsRejectedOrNamed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	secret, password, backup := filepath.Join(dir, "secret"), filepath.Join(dir, "password"), filepath.Join(dir, "b.tar")
	must(t, os.WriteFile(secret, []byte("5vbq7hx2mzk4c6wdn3tjy7rfa2lsge4p"), 0o600))
	must(t, os.WriteFile(password, []byte("chosen by ann"), 0o600))
	t.Log("the lost disk is that of the founder; of the node three, an old copy is lost")
	lost := start(t, skerry.Options{Args: []string{"--node", "lost"}})
	nodes := lost.grow("two", "three")
	live, three := nodes[1], nodes[2]
	live.Options.Args = append(live.Options.Args, "--cluster-secret-file", secret)
	live.Restart()
	live.succeeds("user", "create", "ann", "--admin", "--password-file", password)
	live.push("team/app:1=one")
	live.Must("secret", "create", "generic", "upstream-login", "--from-literal", "password=elsewhere")
	site, unused := live.site("ship"), live.token("add", "late")
	joinToken := strings.TrimSpace(live.Must("cluster", "token", "create", "-q"))
	bearer, refresh, err := live.grant(login("ann", "chosen by ann"))
	must(t, err)
	live.Must("backup", "create", backup)
	oldCopy := filepath.Join(dir, "three")
	three.Stop()
	must(t, os.Remove(filepath.Join(three.Options.Data, "lock")))
	must(t, os.CopyFS(oldCopy, os.DirFS(three.Options.Data)))
	three.Restart()
	restored := stopped(t, filepath.Join(dir, "restored"))
	restored.Must("restore", "--data", restored.Options.Data, backup)
	restored.Password = lost.Password
	restored.Restart()
	forged, _, err := restored.grant(login("ann", "chosen by ann"))
	must(t, err)
	restored.Stop()
	lost.Stop()
	disk := lost.Options.Data
	firstPassword := read(t, disk, "admin-password")

	grants := func(form url.Values) func() error {
		return func() error { _, _, err := live.grant(form); return err }
	}
	credentials := map[string]func() error{
		"the password in admin-password": grants(login("admin", firstPassword)),
		"a bearer token":                 func() error { return live.pullWith(bearer) },
		"a refresh token":                grants(url.Values{"grant_type": {"refresh_token"}, "refresh_token": {refresh}}),
		"a token of the restored backup": func() error { return live.pullWith(forged) },
		"the node key of the lost disk":  func() error { return live.asNode(disk, read(t, disk, "node-id")) },
		"the old node key of a member":   func() error { return live.asNode(oldCopy, read(t, oldCopy, "node-id")) },
		"the CA key of the lost disk":    func() error { return live.asNode(disk, "new.1") },
		"the CA key of the backup":       func() error { return live.asNode(restored.Options.Data, "new.2") },
	}
	for name, try := range credentials {
		live.Await(name+" works before the rotation", try)
	}
	live.succeeds("cluster", "token", "create") // there is a leader

	live.says(1, "confirm the others with --yes", "key", "rotate", "--compromised", "--remove", "lost")
	out, code := live.Run("key", "rotate", "--compromised", "--remove", "lost", "--yes")
	_, newPassword, _ := strings.Cut(out, "New password of admin: ")
	if code != 3 || newPassword == "" || strings.Contains(out, "LockingOut") {
		t.Fatalf("exit code %d:\n%s", code, out)
	}
	live.Password = strings.Fields(newPassword)[0]
	live.Connect(live.URL)
	live.has("team/app:1=one")
	for name, try := range credentials {
		if err := try(); err == nil || strings.Contains(err.Error(), "certificate") {
			t.Errorf("%s is not rejected: %v", name, err)
		}
	}
	for credential, pattern := range map[string]string{
		"a chosen password":      "chosen passwords.*ann",
		"a stored Secret":        "Secrets.*upstream-login",
		"the centre's key":       "ship",
		"the cluster secret":     "cluster secret is revoked",
		"the CA key for clients": "must run skerry trust",
	} {
		if !regexp.MustCompile(`(?m)^(Remains|Note): .*` + pattern).MatchString(out) {
			t.Errorf("%s is not named:\n%s", credential, out)
		}
	}

	parts := strings.Split(joinToken, ".") // with the hash of the new CA, so that the registry has to decide
	fresh := strings.Split(strings.TrimSpace(live.Must("cluster", "token", "create", "-q")), ".")
	parts[3] = fresh[3]
	stopped(t, filepath.Join(dir, "a"), "--node", "a", "--join", live.URL, "--token", strings.Join(parts, ".")).
		refused("unknown or revoked")
	joiner := stopped(t, filepath.Join(dir, "b"), "--node", "b", "--peers", live.Addr, "--expect", "2",
		"--cluster-secret-file", secret)
	joiner.refused("revoked after a compromise")
	if out, code := start(t, skerry.Options{}).Run("site", "join", live.URL, unused); code == 0 {
		t.Errorf("an unused site token still works:\n%s", out)
	}
	checkKnown(t, disk)
	lost.refused("this node was removed from the cluster")
	if read(t, disk, "tls", "ca.crt") == read(t, live.Options.Data, "tls", "ca.crt") {
		t.Error("the lost disk has got the new CA")
	}

	t.Log("the remedies work")
	site.Must("site", "trust", live.keyNow("centre").Fingerprint)
	live.awaitKey("centre", "InUse")
	must(t, os.WriteFile(secret, []byte("q3n6yrc2wfm7kd5zht4xjb2gsv6pla7e"), 0o600))
	live.says(0, "cluster-secret-file", "reload")
	joiner.Password = live.Password
	joiner.Restart()
	joiner.has("team/app:1=one")
	if !regexp.MustCompile(`act=join who=join/cluster-secret .*node=b .*result=done`).MatchString(live.Log()) {
		t.Errorf("the join has no audit record:\n%s", live.Log())
	}
}
