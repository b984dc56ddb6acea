package console_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"golang.org/x/crypto/bcrypt"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/faketime"
)

func TestMain(m *testing.M) {
	faketime.Prepare(m)
	m.Run()
}

// A registry is a whole registry, because forms change things through its control API.
type registry struct {
	*testing.T
	url   string
	admin *api.Client
}

const secret = "correct horse battery staple"

// startRegistry runs a registry until the end of the test. In fake time, it returns when all jobs of the node wait.
func startRegistry(t *testing.T, change ...func(*appliance.Config)) *registry {
	t.Helper()
	data := filepath.Join(t.TempDir(), "data")
	cfg := appliance.Config{Data: data, Listen: "127.0.0.1:0", TLS: config.TLSOff, Node: "test"}
	cfg.DiskSoft, cfg.DiskHigh, cfg.DiskCritical = 100, 100, 100 // the test must pass on a nearly full disk
	cfg.SettleTime = time.Millisecond
	cfg.LogSegmentBytes, cfg.ReserveBytes = 4<<20, 1<<20 // small, because the directory may be in memory
	for _, c := range change {
		c(&cfg)
	}
	log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	a, err := appliance.Open(t.Context(), faketime.Node(cfg), log)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.WithoutCancel(t.Context()))
	ended := make(chan error, 1)
	go func() { ended <- a.Run(ctx) }() // ended by stop
	t.Cleanup(func() {
		stop()
		if err := <-ended; err != nil {
			t.Errorf("run: %v", err)
		}
		if err := a.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	faketime.Wait()

	password, err := os.ReadFile(filepath.Join(data, "admin-password"))
	if err != nil {
		t.Fatal(err)
	}
	at := "http://" + a.Addr().String()
	admin := &api.Client{HTTP: http.DefaultClient, Base: at, User: "admin", Password: strings.TrimSpace(string(password))}
	return &registry{t, at, admin}
}

func (r *registry) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// account makes an account with a role on the namespace web, and signs it in.
func (r *registry) account(name, role string) *visitor {
	r.Helper()
	hash, err := bcrypt.GenerateFromPassword([]byte(secret), bcrypt.MinCost)
	r.must(err)
	_, err = r.admin.AddUser(r.Context(), name, api.UserRequest{PasswordHash: string(hash)})
	r.must(err)
	if role != "" {
		r.must(r.admin.Grant(r.Context(), api.Grant{Role: role, Kind: "User", Subject: name, On: "web"}))
	}
	return r.visitor(name, secret)
}

// push pushes an image with one file, as the administrator.
func (r *registry) push(repo, tag, content string) {
	r.Helper()
	to := ocitest.Registry{URL: r.url, User: r.admin.User, Password: r.admin.Password}
	ocitest.New(ocitest.NewBlob(ocispec.MediaTypeEmptyJSON, content)).Push(r, to, repo, tag)
}

// tags returns the tags of web/shop as TAG=DIGEST.
func (r *registry) tags() string {
	r.Helper()
	page, err := r.admin.Tags(r.Context(), api.TagsQuery{Repository: "web/shop"})
	if err != nil {
		return err.Error()
	}
	var all []string
	for _, i := range page.Items {
		all = append(all, fmt.Sprintf("%s=%s", i.Tag, i.Digest.Encoded()[:6]))
	}
	return strings.Join(all, " ")
}

// A visitor is a browser over plain http.
type visitor struct {
	*registry
	http *http.Client
}

// visitor returns a browser that is signed in, or anonymous if name is "".
func (r *registry) visitor(name, password string) *visitor {
	r.Helper()
	jar, err := cookiejar.New(nil)
	r.must(err)
	v := &visitor{r, &http.Client{Jar: jar, CheckRedirect: func(*http.Request, []*http.Request) error {
		return http.ErrUseLastResponse
	}}}
	if name != "" {
		v.leads("/console/signin", url.Values{"name": {name}, "password": {password}}, "/console/")
	}
	return v
}

func (v *visitor) get(path string) (status int, text string) {
	v.Helper()
	resp, err := v.http.Get(v.url + path)
	v.must(err)
	status, text, _ = read(v.T, resp)
	return status, text
}

// post sends a form. head alternates the names and values of additional headers.
func (v *visitor) post(path string, form url.Values, head ...string) (status int, text string, answer http.Header) {
	v.Helper()
	req, err := http.NewRequestWithContext(v.Context(), http.MethodPost, v.url+path, strings.NewReader(form.Encode()))
	v.must(err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Origin", v.url)
	for i := 0; i < len(head); i += 2 {
		req.Header.Set(head[i], head[i+1])
	}
	resp, err := v.http.Do(req)
	v.must(err)
	defer resp.Body.Close()
	return read(v.T, resp)
}

// leads sends a form that must redirect to the page to. It returns the text of that page.
func (v *visitor) leads(path string, form url.Values, to string) string {
	v.Helper()
	status, text, head := v.post(path, form)
	if status != http.StatusSeeOther || head.Get("Location") != to {
		v.Fatalf("%s: %d to %q, want %q\n%s", path, status, head.Get("Location"), to, content(text))
	}
	_, text = v.get(to)
	return text
}
