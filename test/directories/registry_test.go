//go:build directories

package directories_test

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"strings"
	"testing"

	"skerry.dev/skerry/test/skerry"
)

// A world is a directory, and a registry. Its methods fail the test that is running.
type world struct {
	*server
	nodes   []*skerry.Server
	clients []*http.Client
	logs    string // of the processes that have ended
}

// newWorld starts the nodes. Each one gets the flags and the variables of o.
func newWorld(s *server, nodes int, o skerry.Options) *world {
	w := &world{server: s}
	for i := range nodes {
		args := append([]string{"--node", fmt.Sprint("n", i), "--vote-after", "100ms"}, o.Args...)
		if i > 0 {
			token := strings.TrimSpace(w.must("cluster", "token", "create", "-q"))
			args = append(args, "--join", w.nodes[0].URL, "--token", token)
		}
		n := skerry.New(s.t, skerry.Options{Args: args, Env: o.Env, Ready: patience})
		if i > 0 {
			n.Password = w.nodes[0].Password
		}
		n.Restart()
		client := n.Client()
		client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
		w.nodes, w.clients = append(w.nodes, n), append(w.clients, client)
	}
	return w
}

// step runs a part of the story as a subtest. Later parts need the earlier ones, so a failure ends the story.
func (w *world) step(name string, f func()) {
	outer := w.t.(*testing.T) //nolint:forcetypeassert // benchmarks have no steps
	passed := outer.Run(name, func(t *testing.T) {
		w.t = t
		f()
	})
	if w.t = outer; !passed {
		outer.FailNow()
	}
}

// command returns a command of the owner of a node.
func (w *world) command(node int, input string, args ...string) *exec.Cmd {
	o := w.nodes[node].Options
	cmd := exec.CommandContext(w.t.Context(), o.Binary, args...)
	cmd.Env, cmd.Stdin = []string{"SKERRY_DATA=" + o.Data, "HOME=" + w.dir}, strings.NewReader(input)
	return cmd
}

// on runs a command as the owner of a node.
func (w *world) on(node int, input string, args ...string) (string, int) {
	w.t.Helper()
	cmd := w.command(node, input, args...)
	out, err := cmd.CombinedOutput()
	if err != nil && !errors.As(err, new(*exec.ExitError)) {
		w.t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

func (w *world) must(args ...string) string {
	w.t.Helper()
	return w.wants(0, "", "", args...)
}

// wants runs a command, which must end with a code, and print a text.
func (w *world) wants(code int, text, input string, args ...string) string {
	w.t.Helper()
	out, got := w.on(0, input, args...)
	if got != code || !strings.Contains(out, text) {
		w.t.Fatalf("skerry %q: exit code %d, want %d and %q:\n%s", args, got, code, text, out)
	}
	return out
}

// shows waits until a command prints a text on each node.
func (w *world) shows(text string, args ...string) {
	w.t.Helper()
	for i := range w.nodes {
		eventually(w.t, fmt.Sprintf("%q on node %d", text, i), func() error {
			if out, _ := w.on(i, "", args...); !strings.Contains(out, text) {
				return errors.New(out)
			}
			return nil
		})
	}
}

// configure changes fields of ldap/corp.
func (w *world) configure(spec string) {
	w.t.Helper()
	w.must("patch", "ldap/corp", "--type", "merge", "-p", `{"spec":`+spec+`}`)
}

// An answer is the response of a node.
type answer struct {
	status int
	header http.Header
	body   string
}

func (a answer) field(name string) string {
	var fields map[string]any
	_ = json.Unmarshal([]byte(a.body), &fields) // then the field is missing
	text, _ := fields[name].(string)
	return text
}

// send sends a request. login is "" or NAME:PASSWORD. headers are names and values.
func (w *world) send(node int, method, path, login, body string, headers ...string) answer {
	r, err := http.NewRequestWithContext(w.t.Context(), method, w.nodes[node].URL+path, strings.NewReader(body))
	if err != nil {
		return answer{body: err.Error()}
	}
	if name, password, is := strings.Cut(login, ":"); is {
		r.SetBasicAuth(name, password)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	resp, err := w.clients[node].Do(r)
	if err != nil {
		return answer{body: err.Error()}
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body) // a short body fails the comparison
	return answer{resp.StatusCode, resp.Header, string(text)}
}

func (w *world) post(node int, path string, form url.Values) answer {
	return w.send(node, http.MethodPost, path, "", form.Encode(), "Content-Type", "application/x-www-form-urlencoded")
}

// login asks for a token, as docker login does.
func (w *world) login(node int, name, password string) answer {
	return w.send(node, http.MethodGet, "/token?offline_token=true", name+":"+password, "")
}

func (w *world) check(a answer, status int, text string) answer {
	w.t.Helper()
	if a.status != status || !strings.Contains(a.body, text) {
		w.t.Fatalf("status %d, want %d and %q: %.600s", a.status, status, text, a.body)
	}
	return a
}

// gets waits until a login has a status and a text on each node.
func (w *world) gets(name, password string, status int, text string) {
	w.t.Helper()
	for i := range w.nodes {
		w.answers(status, text, func() answer { return w.login(i, name, password) })
	}
}

// answers repeats a request until it gets a status and a text. A refusal is a 429 while earlier ones fill the limits.
func (w *world) answers(status int, text string, send func() answer) {
	w.t.Helper()
	eventually(w.t, fmt.Sprintf("status %d and %q", status, text), func() error {
		if a := send(); a.status != status || !strings.Contains(a.body, text) {
			return fmt.Errorf("status %d: %.300s", a.status, a.body)
		}
		return nil
	})
}

// A person has all ways to get in.
type person struct {
	name, password, refresh, cookie, oc, token string
}

const (
	allWays    = "password refresh console oc token"
	noPassword = "refresh console oc token"
)

// enter logs a user in on each node, and gets tokens and sessions.
func (w *world) enter(name string) *person {
	w.t.Helper()
	p := &person{name: name, password: passwordOf(name)}
	w.gets(name, p.password, http.StatusOK, "")
	p.refresh = w.login(1, name, p.password).field("refresh_token")
	signedIn := w.check(w.post(2, "/console/signin", url.Values{"name": {name}, "password": {p.password}}),
		http.StatusSeeOther, "")
	p.cookie, _, _ = strings.Cut(signedIn.header.Get("Set-Cookie"), ";")
	p.oc = w.ocLogin(name, p.password)
	p.token = w.check(w.send(1, http.MethodPost,
		"/apis/skerry.dev/v1/tokens/"+name+"%2Flaptop?expires=never&role=registry-viewer&on=shared",
		name+":"+p.password, ""), http.StatusOK, "").field("secret")
	w.opens(p, allWays)
	return p
}

// ocLogin sends the requests of oc login --username, and returns the token.
func (w *world) ocLogin(name, password string) string {
	w.t.Helper()
	verifier := strings.Repeat("v", 43)
	sum := sha256.Sum256([]byte(verifier))
	granted := w.check(w.send(0, http.MethodGet, "/oauth/authorize?"+url.Values{
		"client_id": {"openshift-challenging-client"}, "response_type": {"code"},
		"redirect_uri":   {w.nodes[0].URL + "/oauth/token/implicit"},
		"code_challenge": {base64.RawURLEncoding.EncodeToString(sum[:])}, "code_challenge_method": {"S256"},
	}.Encode(), name+":"+password, "", "X-Csrf-Token", "1"), http.StatusFound, "")
	_, code, _ := strings.Cut(granted.header.Get("Location"), "code=")
	return w.post(0, "/oauth/token", url.Values{"code": {code}, "code_verifier": {verifier}}).field("access_token")
}

// ways lists the ways with which a person gets in on a node.
func (w *world) ways(node int, p *person) string {
	var open []string
	add := func(way string, a answer) {
		if a.status == http.StatusOK {
			open = append(open, way)
		}
	}
	add("password", w.send(node, http.MethodGet, "/v2/", p.name+":"+p.password, ""))
	add("refresh", w.post(node, "/token", url.Values{"grant_type": {"refresh_token"}, "refresh_token": {p.refresh}}))
	add("console", w.send(node, http.MethodGet, "/console/tokens/", "", "", "Cookie", p.cookie))
	add("oc", w.send(node, http.MethodGet, "/apis/user.openshift.io/v1/users/~", "", "", "Authorization", "Bearer "+p.oc))
	add("token", w.send(node, http.MethodGet, "/v2/", p.name+"/laptop:"+p.token, ""))
	return strings.Join(open, " ")
}

// opens waits until exactly these ways are open on each node.
func (w *world) opens(p *person, want string) {
	w.t.Helper()
	for i := range w.nodes {
		eventually(w.t, fmt.Sprintf("the ways %q of %s on node %d", want, p.name, i), func() error {
			if got := w.ways(i, p); got != want {
				return fmt.Errorf("open are %q", got)
			}
			return nil
		})
	}
}

// reads reports whether dev1 may pull from a namespace.
func (w *world) reads(node int, namespace string) bool {
	w.t.Helper()
	a := w.send(node, http.MethodGet, "/v2/"+namespace+"/app/tags/list", "dev1:"+passwordOf("dev1"), "")
	if a.status != http.StatusNotFound {
		w.check(a, http.StatusForbidden, "")
	}
	return a.status == http.StatusNotFound
}

// awaitReads waits until dev1 may pull from a namespace on each node, or may not.
func (w *world) awaitReads(namespace string, want bool) {
	w.t.Helper()
	for i := range w.nodes {
		eventually(w.t, fmt.Sprintf("dev1 reads %s: %t", namespace, want), func() error {
			if w.reads(i, namespace) != want {
				return errors.New("not yet")
			}
			return nil
		})
	}
}
