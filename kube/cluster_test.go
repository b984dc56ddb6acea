package kube_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/kube"
)

func ann() kube.User { return kube.User{Name: "ann", Groups: []string{"system:authenticated"}} }

func TestNoClusterIsFoundWhereThereIsNone(t *testing.T) {
	if _, err := kube.Find(kube.Config{}); !errors.Is(err, kube.ErrNone) {
		t.Errorf("without a kubeconfig, in no pod: %v", err)
	}
	missing := filepath.Join(t.TempDir(), "missing")
	if _, err := kube.Find(kube.Config{Kubeconfig: missing}); err == nil || !strings.Contains(err.Error(), missing) {
		t.Errorf("a file that is not there: %v", err)
	}
}

// Roles that were written for OpenShift's registry hold here.
func TestActsAreAskedForAsOpenShiftsRegistryDoes(t *testing.T) {
	w := newWorld(t)
	for _, c := range []struct {
		act   kube.Act
		repo  string
		asked []string
	}{
		{kube.Pull, "team/app", []string{"ann get imagestreams.layers.image.openshift.io team/app"}},
		{kube.Push, "team/app", []string{"ann update imagestreams.layers.image.openshift.io team/app"}},
		{kube.Push, "team/app/base", []string{"ann update imagestreams.layers.image.openshift.io team/app/base"}},
		{kube.Pull, "app", []string{"ann get imagestreams.layers.image.openshift.io app/"}},
		{kube.Delete, "team/app", []string{
			"ann delete images.image.openshift.io /", "ann delete imagestreams.layers.image.openshift.io team/app",
		}},
		{kube.List, "team/app", []string{"ann list imagestreams.image.openshift.io /"}},
		{kube.Scrape, "", []string{"ann get /metrics", "ann get registry.metrics.image.openshift.io /"}},
	} {
		if err := w.May(t.Context(), ann(), c.act, c.repo); !errors.Is(err, kube.ErrDenied) {
			t.Errorf("%s %s: %v, want ErrDenied", c.act, c.repo, err)
		}
		if got := w.questions(); !slices.Equal(got, c.asked) {
			t.Errorf("%s %s asks %q, want %q", c.act, c.repo, got, c.asked)
		}
	}
}

// As the registry's other rights are: for the whole cluster, or for one repository.
func TestDeletingIsAllowedByEitherRight(t *testing.T) {
	for _, right := range []string{
		"ann delete images.image.openshift.io /", "ann delete imagestreams.layers.image.openshift.io team/app",
	} {
		w := newWorld(t)
		w.may[right] = true
		if err := w.May(t.Context(), ann(), kube.Delete, "team/app"); err != nil {
			t.Errorf("with %s: %v", right, err)
		}
	}
}

func TestAnswersCountForAWhile(t *testing.T) {
	w := newWorld(t)
	w.may["ann get imagestreams.layers.image.openshift.io team/app"] = true
	w.users["known"] = "ann"
	for _, c := range []struct {
		name  string
		ask   func() error
		want  error
		while time.Duration
	}{
		{"allowed", func() error { return w.May(t.Context(), ann(), kube.Pull, "team/app") }, nil, 30 * time.Second},
		{"denied", func() error { return w.May(t.Context(), ann(), kube.Push, "team/app") }, kube.ErrDenied, 5 * time.Second},
		{"known", func() error { _, _, err := w.User(t.Context(), "known"); return err }, nil, 30 * time.Second},
		{"unknown", func() error { _, _, err := w.User(t.Context(), "x"); return err }, kube.ErrUnknown, 5 * time.Second},
	} {
		for _, step := range []struct {
			after time.Duration
			calls int
		}{{0, 1}, {c.while - time.Second, 0}, {2 * time.Second, 1}} {
			w.pass(step.after)
			if err := c.ask(); !errors.Is(err, c.want) {
				t.Errorf("%s: %v, want %v", c.name, err, c.want)
			}
			if got := w.questions(); len(got) != step.calls {
				t.Errorf("%s, %v later: asked %q, want %d calls", c.name, step.after, got, step.calls)
			}
		}
	}
}

func TestManyWhoWantTheSameAskOnce(t *testing.T) {
	inFakeTime(t, func(t *testing.T, w *world) {
		gate := make(chan struct{})
		w.gate = gate
		var all sync.WaitGroup
		for range 50 {
			all.Go(func() {
				if err := w.May(t.Context(), ann(), kube.Pull, "team/app"); !errors.Is(err, kube.ErrDenied) {
					t.Errorf("%v, want ErrDenied", err)
				}
			})
		}

		synctest.Wait()
		close(gate)
		all.Wait()
		if got := w.questions(); len(got) != 1 {
			t.Errorf("asked %d times", len(got))
		}
	})
}

// The first who come wait a second, while it is found out; then nobody does.
func TestAnAnswerThatHasJustComeIsNotAskedForAgain(t *testing.T) {
	w := newWorld(t)
	ask := func() {
		if err := w.May(t.Context(), ann(), kube.Pull, "team/app"); !errors.Is(err, kube.ErrDenied) {
			t.Errorf("%v, want ErrDenied", err)
		}
	}
	w.change(func() { w.during = ask })
	ask()
	if got := w.questions(); len(got) != 1 || w.during != nil {
		t.Errorf("asked %d times, want once for two callers", len(got))
	}
}

func TestNobodyWaitsForAClusterThatHangs(t *testing.T) {
	inFakeTime(t, func(t *testing.T, w *world) {
		w.run()
		w.may["ann get imagestreams.layers.image.openshift.io team/app"] = true
		if err := w.May(t.Context(), ann(), kube.Pull, "team/app"); err != nil {
			t.Fatal(err)
		}
		w.pass(time.Hour)
		w.hang()
		timed := func(most time.Duration, want error, repo string) {
			t.Helper()
			began := time.Now()
			err := w.May(t.Context(), ann(), kube.Pull, repo)
			if took := time.Since(began); !errors.Is(err, want) || took > most {
				t.Errorf("%s: %v after %v, want %v within %v", repo, err, took, want, most)
			}
		}
		timed(4*time.Second, kube.ErrUnavailable, "team/other")
		w.until("the trouble is known", func(s kube.Status) bool { return s.Error != "" })
		timed(900*time.Millisecond, kube.ErrUnavailable, "team/other") // the first question has waited for a second
		timed(900*time.Millisecond, nil, "team/app")                   // as before
	})
}

// Whoever asks for one name after the other, without any login, must not use up the calls that
// others need, nor have them forgotten.
func TestStrangersKeepNobodyOut(t *testing.T) {
	inFakeTime(t, func(t *testing.T, w *world) {
		w.run()
		w.may["ann get imagestreams.layers.image.openshift.io team/app"] = true
		var all sync.WaitGroup
		for i := range 1000 { // more than the limit for users allows at once
			all.Go(func() { _ = w.May(t.Context(), kube.Anonymous(), kube.Pull, fmt.Sprintf("team/%d", i)) })
		}
		all.Wait()

		began := time.Now()
		if err := w.May(t.Context(), ann(), kube.Pull, "team/app"); err != nil {
			t.Fatalf("%v; %+v", err, w.Status())
		}
		if waited := time.Since(began); waited > 0 {
			t.Errorf("the user waited %v for the calls of strangers", waited)
		}
	})
}

// The API server may answer that it is well, and nothing else.
func TestItIsNotLookedAtForEveryCallThatFails(t *testing.T) {
	w := newWorld(t)
	w.run()
	w.change(func() { w.broken, w.looks = "/subjectaccessreviews", 0 })
	for began := time.Now(); time.Since(began) < time.Second; {
		if err := w.May(t.Context(), ann(), kube.Pull, "team/app"); !errors.Is(err, kube.ErrUnavailable) {
			t.Fatalf("%v, want ErrAway", err)
		}
	}
	w.change(func() {
		if w.looks > 10 { // two questions each
			t.Errorf("asked %d times in a second what we may ourselves", w.looks)
		}
	})
}

// What may have been taken back meanwhile does not return because a call fails, which is easily
// brought about. An API server that is away is another matter.
func TestWhatWasAllowedBeforeStandsForAWhile(t *testing.T) {
	for _, c := range []struct {
		away  bool
		after time.Duration
		want  error
	}{
		{false, 4 * time.Minute, nil},
		{false, 10 * time.Minute, kube.ErrUnavailable},
		{true, 23 * time.Hour, nil},
		{true, 25 * time.Hour, kube.ErrUnavailable},
	} {
		w := newWorld(t)
		w.run()
		w.may["ann get imagestreams.layers.image.openshift.io team/app"] = true
		if err := w.May(t.Context(), ann(), kube.Pull, "team/app"); err != nil {
			t.Fatal(err)
		}
		w.pass(c.after)
		w.change(func() { w.broken = "/subjectaccessreviews" })
		if c.away {
			w.change(func() { w.broken = "accessreviews" })
			w.ReportFailure(errors.New("a call failed"))
			w.until("the trouble is known", func(s kube.Status) bool { return s.Error != "" })
			w.pass(100 * time.Hour) // it stands for as long as that lasts
		}
		if err := w.May(t.Context(), ann(), kube.Pull, "team/app"); !errors.Is(err, c.want) {
			t.Errorf("%v later, cluster away %v: %v, want %v", c.after, c.away, err, c.want)
		}
	}
}

func TestAClockThatIsSetBackProlongsNothing(t *testing.T) {
	w := newWorld(t)
	w.users["known"] = "ann"
	for range 2 {
		if _, _, err := w.User(t.Context(), "known"); err != nil {
			t.Fatal(err)
		}
		w.pass(-time.Hour)
	}
	if got := w.questions(); len(got) != 2 {
		t.Errorf("asked %q, want it twice", got)
	}
}

// A kubeconfig may name a program that finds credentials.
func TestAPluginOfTheKubeconfigIsNotWaitedFor(t *testing.T) {
	plugin := func(command string) string {
		return fmt.Sprintf(`{"exec": {"apiVersion": "client.authentication.k8s.io/v1", "interactiveMode": "Never",
			"command": "sh", "args": ["-c", %q]}}`, command)
	}
	newWorldFor(t, plugin(`echo '{"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential",
		"status": {"token": "x"}}'`)).run()

	w := newWorldFor(t, plugin("exec sleep 20 2>/dev/null"))
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	began := time.Now()
	go func() { ended <- w.Run(ctx) }()
	w.until("the trouble is known", func(s kube.Status) bool { return s.Error != "" })
	cancel()
	if err := <-ended; err != nil || time.Since(began) > 15*time.Second {
		t.Errorf("it ended after %v: %v", time.Since(began), err)
	}
}

func TestServiceAccountsComeInWhileTheClusterIsAway(t *testing.T) {
	w := newWorld(t)
	w.run()
	revoked := w.token(w.key, func(c map[string]any) { c["jti"] = "revoked" })
	if _, _, err := w.User(t.Context(), revoked); !errors.Is(err, kube.ErrUnknown) {
		t.Errorf("a token that the cluster does not take: %v, want ErrUnknown", err)
	}
	w.pass(time.Hour / 2)
	w.change(func() { w.status = http.StatusServiceUnavailable })
	if u, _, err := w.User(t.Context(), revoked); !errors.Is(err, kube.ErrUnknown) {
		t.Errorf("a token that the cluster did not take: %+v, %v; want ErrUnknown", u, err)
	}
	u, _, err := w.User(t.Context(), w.token(w.key, nil))
	if err != nil || u.Name != "system:serviceaccount:team:ci" ||
		!slices.Contains(u.Groups, "system:serviceaccounts:team") {
		t.Errorf("user %+v, %v", u, err)
	}
	u, _, err = w.User(t.Context(), w.token(w.key, forRegistries))
	if err != nil || u.Name != "system:serviceaccount:team:ci" {
		t.Errorf("with a token for registries alone: %+v, %v", u, err)
	}
	other, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	for name, token := range map[string]string{
		"of another key":     w.token(other, nil),
		"expired":            w.token(w.key, func(c map[string]any) { c["exp"] = w.now().Add(-time.Hour).Unix() }),
		"without an end":     w.token(w.key, func(c map[string]any) { delete(c, "exp") }),
		"for somebody else":  w.token(w.key, func(c map[string]any) { c["aud"] = "vault" }),
		"of another issuer":  w.token(w.key, func(c map[string]any) { c["iss"] = "https://other.test" }),
		"naming an admin":    w.token(w.key, func(c map[string]any) { c["sub"] = "admin" }),
		"that is no JWT":     "sha256~x",
		"that is no account": w.token(w.key, func(c map[string]any) { delete(c, "kubernetes.io") }),
	} {
		if u, _, err := w.User(t.Context(), token); !errors.Is(err, kube.ErrUnavailable) {
			t.Errorf("a token %s: %+v, %v; want ErrAway", name, u, err)
		}
	}
}

// The API server's audiences are what its operator says (kube-apiserver --api-audiences), for example
// on EKS. Those that it told count while it is away.
func TestTheClustersAudiencesAreLearned(t *testing.T) {
	const api, other = "https://kubernetes.default.svc", "vault"
	for name, told := range map[string][]string{"told": {api}, "not told": nil} {
		w := newWorld(t)
		w.run()
		of := func(id string, audiences ...string) string {
			return w.token(w.key, func(c map[string]any) { c["jti"], c["aud"] = id, audiences })
		}
		seen := of("seen", api)
		if told != nil {
			seen = of("seen", api, other)
		}
		w.change(func() {
			w.users[seen], w.taken = "system:serviceaccount:team:ci", map[string][]string{seen: told}
		})
		if _, _, err := w.User(t.Context(), seen); err != nil {
			t.Fatal(err)
		}
		w.change(func() { w.status = http.StatusServiceUnavailable })
		if _, _, err := w.User(t.Context(), of("new", api)); err != nil {
			t.Errorf("%s: a token for the API server: %v", name, err)
		}
		for _, audience := range []string{other, issuer} {
			if u, _, err := w.User(t.Context(), of("new", audience)); !errors.Is(err, kube.ErrUnavailable) {
				t.Errorf("%s: a token for %s: %+v, %v; want ErrAway", name, audience, u, err)
			}
		}
	}
}

// TokenReviewStatus.error has both: why a token is wrong, and why it could not be checked.
func TestATokenThatCannotBeCheckedIsNotWrong(t *testing.T) {
	w := newWorld(t)
	w.run()
	expired := w.token(w.key, func(c map[string]any) { c["exp"] = w.now().Add(-time.Hour).Unix() })
	const down = `[invalid bearer token, Post "https://10.0.0.1:8443/apis/oauth.openshift.io/v1/tokenreviews": ` +
		`dial tcp 10.0.0.1:8443: connect: connection refused]`
	for _, c := range []struct {
		words, token string
		want         error
	}{
		{"", "sha256~a", kube.ErrUnknown},
		{"invalid bearer token", "sha256~b", kube.ErrUnknown},
		{"[invalid bearer token, token lookup failed]", "sha256~c", kube.ErrUnknown},
		{"[invalid bearer token, unknown]", "sha256~d", kube.ErrUnknown},
		{"[invalid bearer token, service account token has expired]", expired, kube.ErrUnknown},
		{`[invalid bearer token, token audiences ["a"] is invalid for the target audiences ["b"]]`, "e", kube.ErrUnknown},
		{down, "sha256~f", kube.ErrUnchecked},
		{down, expired, kube.ErrUnknown},
		{down, w.token(w.key, nil), kube.ErrUnchecked}, // no key lets in what the cluster did not
		{"[invalid bearer token, oidc: authenticator not initialized]", "g", kube.ErrUnchecked},
		{"the server is currently unable to handle the request", "h", kube.ErrUnchecked},
		{"etcdserver: request timed out", "i", kube.ErrUnchecked},
		{"context deadline exceeded", "j", kube.ErrUnchecked},
	} {
		w.change(func() { w.wrong = c.words })
		w.pass(time.Minute)
		if u, _, err := w.User(t.Context(), c.token); !errors.Is(err, c.want) {
			t.Errorf("%s: %+v, %v; want %v", c.words, u, err, c.want)
		}
	}
	w.change(func() { w.users["sha256~f"] = "ann" })
	if _, _, err := w.User(t.Context(), "sha256~f"); err != nil {
		t.Errorf("when it can be checked again: %v", err)
	}
}

func TestKeysThatCannotSignAreIgnored(t *testing.T) {
	w := newWorld(t)
	const x = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8"
	w.others = []any{
		map[string]any{"kty": "NEW", "kid": "k"},
		map[string]any{"kty": "OKP", "crv": "X25519", "kid": "k", "x": x},
		map[string]any{"kty": "EC", "crv": "secp256k1", "kid": "k", "x": x, "y": x},
		map[string]any{"kty": "OKP", "crv": "Ed25519", "kid": "k", "use": "enc", "x": x},
		map[string]any{"kty": "OKP", "crv": "Ed25519", "kid": "k", "alg": "new", "x": x},
		"no object",
	}
	w.run()
	w.change(func() { w.status = http.StatusServiceUnavailable })
	if _, _, err := w.User(t.Context(), w.token(w.key, nil)); err != nil {
		t.Errorf("%v; %+v", err, w.Status())
	}
}

// Guesses are counted, and limited, by who sees these errors. A pod whose token was taken back
// guesses nothing; who writes into a token that it has expired may well.
func TestOnlyWhatTheClusterSignedWasGoodOnce(t *testing.T) {
	w := newWorld(t)
	w.run()
	other, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	expired := func(c map[string]any) { c["exp"] = w.now().Add(-time.Hour).Unix() }
	for _, c := range []struct {
		name, token string
		once        bool
	}{
		{"expired", w.token(w.key, expired), true},
		{"taken back", w.token(w.key, nil), true},
		{"forged", w.token(other, expired), false},
		{"guessed", "sha256~x", false},
	} {
		_, _, err := w.User(t.Context(), c.token)
		if !errors.Is(err, kube.ErrUnknown) || errors.Is(err, kube.ErrExpired) != c.once {
			t.Errorf("%s: %v; good once: want %v", c.name, err, c.once)
		}
	}
}

// forRegistries makes a token one that kubelet has for pulling images.
func forRegistries(claims map[string]any) { claims["aud"] = []string{"skerry"} }

// The API server takes a token for its own audience only, unless it is asked for another.
func TestTokensForRegistriesAreAskedAboutAsSuch(t *testing.T) {
	w := newWorld(t)
	own, pull := w.token(w.key, nil), w.token(w.key, forRegistries)
	for _, token := range []string{own, pull} {
		if _, _, err := w.User(t.Context(), token); !errors.Is(err, kube.ErrUnknown) {
			t.Error(err)
		}
	}
	if got, want := w.questions(), []string{"who " + own, "who " + pull + " skerry"}; !slices.Equal(got, want) {
		t.Errorf("asked %q, want %q", got, want)
	}
}

// What OpenShift does itself is left to it, from when it is there.
func TestWorkEndsWhenTheClusterCanDoItItself(t *testing.T) {
	t.Parallel() // it waits for looks at the cluster
	w := newWorld(t)
	begun, ended := make(chan struct{}), make(chan struct{})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go w.WhileMissing(ctx, "image.openshift.io", func(ctx context.Context) {
		close(begun)
		<-ctx.Done()
		close(ended)
	})
	select {
	case <-begun:
		t.Fatal("work began before it was known what the cluster has")
	case <-time.After(50 * time.Millisecond):
	}
	w.run()
	<-begun
	look := func(groups ...string) {
		w.change(func() { w.groups, w.status = groups, http.StatusInternalServerError })
		_, _, _ = w.User(t.Context(), strings.Join(groups, "")) // fails, so that the cluster is looked at
		w.until("it was looked at", func(s kube.Status) bool { return s.Error != "" })
		w.change(func() { w.status = 0 })
		w.until("it responds again", func(s kube.Status) bool { return s.Error == "" })
	}
	look("apps", "image.openshift.io")
	<-ended
	look() // an API server that has only just started: a second begun would be a panic
}

func TestTheZoneIsThatOfTheMachinesNode(t *testing.T) {
	w := newWorld(t)
	w.zone = "west"
	if zone, known := w.Zone(); known {
		t.Errorf("zone %q before anybody was asked", zone)
	}
	w.run()
	if zone, known := w.Zone(); zone != "west" || !known {
		t.Errorf("zone %q, known %v; want west", zone, known)
	}
	w.hang()
	w.until("it is away", func(s kube.Status) bool {
		_ = w.May(t.Context(), ann(), kube.Pull, "team/app")
		return s.Error != ""
	})
	if zone, _ := w.Zone(); zone != "west" {
		t.Errorf("zone %q while the cluster is away; want west", zone)
	}
}

// What one client sends must not close the door to all.
func TestAQuestionThatMakesNoSenseIsNotTheClustersTrouble(t *testing.T) {
	w := newWorld(t)
	w.change(func() { w.status = http.StatusUnprocessableEntity })
	if err := w.May(t.Context(), ann(), kube.Pull, "team/app"); !errors.Is(err, kube.ErrDenied) {
		t.Errorf("422: %v, want ErrDenied", err)
	}
}

// API Priority and Fairness answers 429 and wants the call to be repeated after a second.
func TestABusyAPIServerIsWaitedFor(t *testing.T) {
	t.Parallel() // it waits for seconds
	w := newWorld(t)
	w.groups = []string{"image.openshift.io"}
	w.users["known"] = "ann"
	w.may["ann get imagestreams.layers.image.openshift.io team/app"] = true
	w.may["system:anonymous get imagestreams.layers.image.openshift.io team/app"] = true
	w.run()
	w.change(func() { w.busy, w.looks = map[string]int{}, 0 })
	if _, _, err := w.User(t.Context(), "known"); err != nil {
		t.Errorf("user: %v", err)
	}
	for _, u := range []kube.User{ann(), kube.Anonymous()} {
		if err := w.May(t.Context(), u, kube.Pull, "team/app"); err != nil {
			t.Errorf("%s: %v", u.Name, err)
		}
	}
	if err := w.MayBegin(t.Context(), ann(), "team/app"); err != nil {
		t.Errorf("begin: %v", err)
	}
	w.ReportFailure(errors.New("a look is wanted"))
	for looked := 0; looked < 2; {
		w.change(func() { looked = w.looks })
		if s := w.Status(); s.Error != "" {
			t.Fatalf("a busy API server is away: %s", s.Error)
		}
		time.Sleep(10 * time.Millisecond) //nolint:forbidigo // Run works beside the test
	}
	if s := w.Status(); s.Error != "" {
		t.Errorf("a busy API server is away: %s", s.Error)
	}
}

// An API server that has too much to do, or that does not know us, has not said no.
func TestAnErrorIsNoRefusal(t *testing.T) {
	t.Parallel() // 429 is waited out
	for _, status := range []int{401, 403, 429, 500, 503} {
		w := newWorld(t)
		w.change(func() { w.status = status })
		if _, _, err := w.User(t.Context(), "known"); !errors.Is(err, kube.ErrUnavailable) {
			t.Errorf("%d: user: %v, want ErrAway", status, err)
		}
		if err := w.May(t.Context(), ann(), kube.Pull, "team/app"); !errors.Is(err, kube.ErrUnavailable) {
			t.Errorf("%d: right: %v, want ErrAway", status, err)
		}
		w.change(func() {
			w.status, w.users["known"], w.may["ann get imagestreams.layers.image.openshift.io team/app"] = 0, "ann", true
		})
		if _, _, err := w.User(t.Context(), "known"); err != nil {
			t.Errorf("after %d: user: %v", status, err)
		}
		// A call from before may still be on its way, and its answer is for all who ask the same.
		err := w.May(t.Context(), ann(), kube.Pull, "team/app")
		for tries := 0; err != nil && tries < 3; tries++ {
			err = w.May(t.Context(), ann(), kube.Pull, "team/app")
		}
		if err != nil {
			t.Errorf("after %d: right: %v", status, err)
		}
	}
}
