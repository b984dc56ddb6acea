//go:build clients

package clients

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/line"
	"skerry.dev/skerry/test/refused"
	"skerry.dev/skerry/test/skerry"
)

const (
	mib = 1 << 20
	// cached is what team/app:1 of the upstream is called here.
	cached = "far/team/app:1"
	// onItsWay is how much of an image a killed cache may have been sent, and not read: the system's buffers have
	// up to 10 MiB for each connection, and a busy machine fills more than one.
	onItsWay = 16 * mib
	kills    = 3
)

// A site is a registry that is a cache of an upstream, with a line between them.
type site struct {
	*box
	line *line.Line
}

// newSite has nothing in its cache, and what image.config says for a line without TLS.
func newSite(t *testing.T, l *line.Line, spec string) site {
	t.Helper()
	s := site{newBox(t), l}
	s.apply(line.Cache(l.Addr, spec))
	s.skopeoLogin()
	return s
}

func (s site) apply(objects string) {
	s.t.Helper()
	s.run(s.Options.Binary, "apply", "-f", s.write("objects.yaml", objects), "--data", s.Options.Data)
}

// fill has an image in an upstream that everybody may push to.
func fill(b *box, l *line.Line, img layout) {
	b.t.Helper()
	b.run("skopeo", "copy", "--preserve-digests", "--dest-tls-verify=false",
		"oci:"+img.dir+":latest", "docker://"+l.Addr+"/team/app:1")
}

// TestCachePullsOverABadLine has clients get the whole image, at one time or the next, and no byte come twice.
func TestCachePullsOverABadLine(t *testing.T) {
	t.Parallel()
	far, img := distribution(t), image(t, gzipImage)
	for name, broken := range map[string]func() line.Fault{
		"cut after each MiB": func() line.Fault { return line.CutAt(mib) },
		"too many requests":  func() line.Fault { return refusing(http.StatusTooManyRequests, "1", 2) },
		"down for a moment":  func() line.Fault { return refusing(http.StatusServiceUnavailable, "", 2) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := line.New(t, nil, far, "http://far")
			s := newSite(t, l, "")
			fill(s.box, l, img)
			l.Is(broken())
			s.run("skopeo", "copy", "--retry-times", "5", "--preserve-digests", "--src-cert-dir", s.certs(),
				"docker://"+s.ref(cached), "oci:"+s.mkdir("out")+":latest")
			checkLayout(t, s.path("out"), img)
			if n := l.Blobs(); n > img.bytes+mib {
				t.Errorf("%d bytes came over the line for an image of %d", n, img.bytes)
			}
		})
	}
}

// refusing answers so many requests for blobs, and as many for manifests, with a status.
func refusing(status int, retryAfter string, times int64) line.Fault {
	var manifests, blobs atomic.Int64
	return func(w http.ResponseWriter, r *http.Request, upstream http.Handler) {
		n := &manifests
		if line.Blob(r) {
			n = &blobs
		}
		if n.Add(1) > times {
			upstream.ServeHTTP(w, r)
			return
		}
		if retryAfter != "" {
			w.Header().Set("Retry-After", retryAfter)
		}
		w.WriteHeader(status)
	}
}

// TestCacheKeepsNothingWrong has an upstream that gives something else than it should, and then is as it was.
func TestCacheKeepsNothingWrong(t *testing.T) {
	t.Parallel()
	far, img := distribution(t), image(t, gzipImage)
	for name, wrong := range map[string]line.Fault{
		"a byte of a layer": line.Flip(3 * mib),
		"less than a layer": func(w http.ResponseWriter, r *http.Request, upstream http.Handler) {
			if line.Blob(r) {
				_, _ = w.Write([]byte("please log in"))
				return
			}
			upstream.ServeHTTP(w, r)
		},
		"a manifest": line.Flip(20),
		"what this machine alone can reach": func(w http.ResponseWriter, r *http.Request, upstream http.Handler) {
			if line.Blob(r) {
				http.Redirect(w, r, "http://"+refused.Address(t)+"/", http.StatusTemporaryRedirect)
				return
			}
			upstream.ServeHTTP(w, r)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := line.New(t, nil, far, "http://far")
			s := newSite(t, l, "")
			fill(s.box, l, img)
			l.Is(wrong)
			s.refuse("skopeo", "copy", "--src-cert-dir", s.certs(), "docker://"+s.ref(cached), "dir:"+s.path("wrong"))
			l.Is(nil)
			s.awaitImage(cached) // an upstream that failed is left alone for some seconds
			checkLayout(t, s.copyOut(cached), img)
		})
	}
}

// awaitImage waits until an image can be had.
func (s site) awaitImage(name string) {
	s.t.Helper()
	await.Within(patience).Success(s.t, "the image "+name, func() error {
		if _, words, err := s.try("", "skopeo", "inspect", "--cert-dir", s.certs(), "docker://"+s.ref(name)); err != nil {
			return fmt.Errorf("%w: %s", err, words)
		}
		return nil
	})
}

// TestFetchesGoOnAfterKills has the registry killed again and again while an image comes, at points that differ from
// run to run, and what came before not come again.
func TestFetchesGoOnAfterKills(t *testing.T) {
	t.Parallel()
	far, img := distribution(t), image(t, debianImage)
	for name, fetch := range map[string]func(s site) error{
		"pull": func(s site) error {
			_, _, err := s.try("", "skopeo", "copy", "--src-cert-dir", s.certs(),
				"docker://"+s.ref(cached), "dir:"+s.mkdir("half"))
			return err
		},
		"import": func(s site) error {
			_, _, err := s.try("", s.Options.Binary, "import", "--data", s.Options.Data, s.line.Addr+"/team/app:1")
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := line.New(t, nil, far, "http://far")
			s := newSite(t, l, "")
			fill(s.box, l, img)
			for range kills {
				// At least half of the image comes before the kills, and that is more than may come again.
				at := l.Blobs() + img.bytes/(2*kills) + rand.Int64N(img.bytes/8)
				killed := make(chan struct{})
				kill := sync.OnceFunc(func() { close(killed) })
				l.Is(line.Through(func(r *http.Request, _ int, p []byte) ([]byte, error) {
					if l.Blobs() < at {
						return p, nil
					}
					kill()
					<-r.Context().Done() // the line is silent, until the registry hangs up
					return nil, line.ErrCut
				}))
				go func() { // ends with the fetch, which does not get further
					<-killed
					s.Kill()
				}()
				if err := fetch(s); err == nil {
					t.Errorf("all is here of an image of %d bytes after %d", img.bytes, l.Blobs())
				}
				<-s.Done()
				s.Restart()
			}
			l.Is(nil)
			if err := fetch(s); err != nil {
				t.Error(err)
			}
			checkLayout(t, s.copyOut(cached), img)
			if n := l.Blobs(); n > img.bytes+kills*onItsWay {
				t.Errorf("%d bytes came over the line for an image of %d", n, img.bytes)
			}
		})
	}
}

// TestCacheFetchesOnceForAll has three clients pull at once, one of them go away, and none ask the upstream for
// what another one has had it asked for.
func TestCacheFetchesOnceForAll(t *testing.T) {
	t.Parallel()
	l, img := line.New(t, nil, distribution(t), "http://far"), image(t, debianImage)
	s := newSite(t, l, "")
	fill(s.box, l, img)
	var all sync.WaitGroup
	for i := range 3 {
		out := s.mkdir(fmt.Sprint("out", i))
		all.Go(func() {
			if _, words, err := s.try("", "skopeo", "copy", "--preserve-digests", "--src-cert-dir", s.certs(),
				"docker://"+s.ref(cached), "oci:"+out+":latest"); err != nil {
				t.Errorf("%v: %s", err, words)
			}
		})
	}
	all.Wait()
	for i := range 3 {
		checkLayout(t, s.path(fmt.Sprint("out", i)), img)
	}
	if n := l.Blobs(); n > img.bytes {
		t.Errorf("%d bytes came over the line for an image of %d", n, img.bytes)
	}
}

// TestCacheFollowsTagsWhileItCan serves what a tag names now, what it named last when the upstream is gone, and
// says that it is old.
func TestCacheFollowsTagsWhileItCan(t *testing.T) {
	t.Parallel()
	l, old, now := line.New(t, nil, distribution(t), "http://far"), image(t, tinyImage), image(t, gzipImage)
	s := newSite(t, l, "freshFor: 0s")
	fill(s.box, l, old)
	checkLayout(t, s.copyOut(cached), old)
	fill(s.box, l, now)
	checkLayout(t, s.copyOut(cached), now)
	l.Is(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { w.WriteHeader(http.StatusBadGateway) })
	checkLayout(t, s.copyOut(cached), now)
	status, head, _ := s.Do("GET", "/v2/far/team/app/manifests/1", nil, nil)
	if status != http.StatusOK || !strings.HasPrefix(head.Get("Warning"), "110 ") || head.Get("Age") == "" {
		t.Errorf("answered %d, Warning %q, Age %q", status, head.Get("Warning"), head.Get("Age"))
	}
}

// TestCacheLogsInAnew pulls from a registry whose tokens end in the middle.
func TestCacheLogsInAnew(t *testing.T) {
	t.Parallel()
	upstream, img := skerry.Start(t, skerry.Options{Plain: true}), image(t, gzipImage)
	l := line.New(t, nil, http.DefaultTransport, upstream.URL)
	s := newSite(t, l, "")
	s.run("skopeo", "copy", "--preserve-digests",
		"--dest-tls-verify=false", "--dest-creds", upstream.User+":"+upstream.Password,
		"oci:"+img.dir+":latest", "docker://"+l.Addr+"/team/app:1")
	// Where everybody may pull something, logins are by tokens.
	s.run(s.Options.Binary, "role", "grant", "--data", upstream.Options.Data, "system:image-puller",
		"--group", "system:unauthenticated", "--on", "public")
	s.refuse("skopeo", "inspect", "--cert-dir", s.certs(), "docker://"+s.ref(cached))
	s.apply(fmt.Sprintf(`apiVersion: v1
kind: Secret
metadata: {name: installation-pull-secrets, namespace: openshift-image-registry}
type: kubernetes.io/dockerconfigjson
stringData: {.dockerconfigjson: '{"auths": {"%s": {"username": "%s", "password": "%s"}}}'}`,
		l.Addr, upstream.User, upstream.Password))
	var ended sync.Map // by path
	l.Is(func(w http.ResponseWriter, r *http.Request, upstream http.Handler) {
		if _, before := ended.LoadOrStore(r.URL.Path, true); !before && line.Blob(r) {
			r.Header.Set("Authorization", "Bearer ended")
		}
		upstream.ServeHTTP(w, r)
	})
	checkLayout(t, s.copyOut(cached), img)
}

// TestCacheReadsWhereItIsSent has the blobs in a store elsewhere, behind a proxy: that gives the store no login.
func TestCacheReadsWhereItIsSent(t *testing.T) {
	t.Parallel()
	far, img := distribution(t), image(t, gzipImage)
	l, store := line.New(t, nil, far, "http://far"), line.New(t, nil, far, "http://far")
	s := newSite(t, l, "")
	s.Options.Env = append(s.Options.Env, "HTTP_PROXY=http://"+store.Addr)
	s.Restart()
	fill(s.box, l, img)
	l.Is(func(w http.ResponseWriter, r *http.Request, upstream http.Handler) {
		if line.Blob(r) {
			http.Redirect(w, r, "http://store.example"+r.URL.Path, http.StatusTemporaryRedirect)
			return
		}
		upstream.ServeHTTP(w, r)
	})
	store.Is(func(w http.ResponseWriter, r *http.Request, upstream http.Handler) {
		if r.Host != "store.example" || r.Header.Get("Authorization") != "" {
			t.Errorf("the store of %s was shown %q", r.Host, r.Header.Get("Authorization"))
		}
		upstream.ServeHTTP(w, r)
	})
	checkLayout(t, s.copyOut(cached), img)
	if store.Blobs() < img.bytes/2 {
		t.Error("the store was not asked")
	}
}
