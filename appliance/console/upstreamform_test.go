package console_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/tls/certfile"
)

// privateUpstream starts a registry with tokens and its own CA, and returns its host and that CA.
func privateUpstream(t *testing.T) (host, ca string) {
	t.Helper()
	s := faketime.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		switch {
		case r.URL.Path == "/token" && password == secret:
			_, _ = fmt.Fprint(w, `{"token": "granted"}`)
		case r.Header.Get("Authorization") != "Bearer granted":
			w.Header().Set("WWW-Authenticate", `Bearer realm="https://`+r.Host+`/token"`)
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	s.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, 0)
	s.StartTLS()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String(), string(certfile.PEM(s.Certificate()))
}

func TestTheUpstreamFormTestsBeforeItSaves(t *testing.T) {
	faketime.Parallel(t)
	const path = "/console/upstreams/connect"
	host, ca := privateUpstream(t)
	r := startRegistry(t)
	root := r.visitor(r.admin.User, r.admin.Password)
	_, page, _ := root.post(path, root.form(path, "address", host, "object", "far", "username", "ann", "password", secret))
	wantText(t, page, "Paste the certificate of its CA")
	if strings.Contains(page, secret) {
		t.Error("the page shows the password")
	}
	_, page, _ = root.post(path, filled(t, page, "ca", ca, "password", "wrong"))
	wantText(t, page, "rejects the credentials")
	wantText(t, r.stored("Upstream", "far"), "there is no")
	wantText(t, root.leads(path, filled(t, page, "password", secret), "/console/upstreams/"), "accepts the credentials")
	const again = path + "?name=far"
	wantText(t, root.leads(again, root.form(again), "/console/upstreams/"), "accepts the credentials")
	wantText(t, root.leads(again, root.form(again, "anonymous", "true"), "/console/upstreams/"), "No credentials")
}

func TestConcurrentUpstreamsKeepTheirEntries(t *testing.T) {
	faketime.Parallel(t)
	const n = 6
	_, ca := privateUpstream(t)
	r := startRegistry(t)
	var all sync.WaitGroup
	for i := range n {
		q := api.UpstreamSetup{
			Name: fmt.Sprintf("r%d.invalid", i), Create: true, SkipTest: true, Username: "u", Password: "p",
		}
		if i%2 == 0 {
			q.CA = ca
		} else {
			q.Name = "http://" + q.Name
		}
		all.Go(func() {
			if _, err := r.admin.SetUpUpstream(t.Context(), q); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	doc, err := r.admin.Reveal(t.Context(), api.ObjectName{Kind: resource.SecretKind, Name: resource.PullSecret})
	r.must(err)
	data, err := resource.SecretData(doc)
	r.must(err)
	if logins := string(data[".dockerconfigjson"]); strings.Count(logins, ".invalid") != n {
		t.Errorf("the logins are %s, want %d", logins, n)
	}
	doc, err = r.admin.Reveal(t.Context(), api.ObjectName{Kind: resource.ConfigMapKind, Name: "upstream-ca"})
	r.must(err)
	wantText(t, string(doc), "r0.invalid", "r2.invalid", "r4.invalid")
	wantText(t, r.stored(resource.ImageKind, "cluster"), "upstream-ca", "r1.invalid", "r3.invalid", "r5.invalid")
}

func TestASecondUpstreamOfARegistryKeepsTheCredentials(t *testing.T) {
	faketime.Parallel(t)
	const path, list = "/console/upstreams/connect", "/console/upstreams/"
	host, ca := privateUpstream(t)
	r := startRegistry(t)
	for _, name := range []string{"one", "two"} { // the same credentials are no conflict
		_, err := r.admin.SetUpUpstream(t.Context(), api.UpstreamSetup{
			Name: name, Registry: host, Create: true, Username: "ann", Password: secret, CA: ca,
		})
		r.must(err)
	}
	root := r.visitor(r.admin.User, r.admin.Password)
	_, page, _ := root.post(path, root.form(path, "address", host, "username", "bob", "password", secret))
	wantText(t, page, "would replace those of upstream/one, upstream/two")
	const edit = path + "?name=two"
	wantText(t, root.leads(edit, root.form(edit, "anonymous", "true"), list), "also apply to upstream/one")
}

func TestTheDeletionOfAnUpstreamNamesWhatGoesAndWhatRemains(t *testing.T) {
	faketime.Parallel(t)
	host, ca := privateUpstream(t)
	r := startRegistry(t)
	_, err := r.admin.SetUpUpstream(t.Context(), api.UpstreamSetup{
		Name: "far", Registry: host, Create: true, Username: "ann", Password: secret, CA: ca,
	})
	r.must(err)

	const path = "/console/upstreams/delete?name=far"
	root := r.visitor(r.admin.User, r.admin.Password)
	want := []string{"also removes the credentials of " + host, "keeps the CA of " + host, "skerry patch configmap"}
	_, question := root.get(path)
	wantText(t, question, want...)
	wantText(t, root.leads(path, nil, "/console/upstreams/"), want...)
}
