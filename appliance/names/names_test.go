package names_test

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/names"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A world implements [names.PullFacts].
type world struct {
	upstreams []resource.Upstream
	stored    []meta.RepoName
	deleted   []meta.RepoName
	rules     []string
}

// worldOf reads words: NAME=REGISTRY[,offline][,plain][,short] is an upstream, !PATTERN is a rule, -NAME has only
// deleted images, and all others are stored repositories. The tag "own" is local.
func worldOf(text string) (w world) {
	for word := range strings.FieldsSeq(text) {
		name, spec, isUpstream := strings.Cut(word, "=")
		switch flags := strings.Split(spec, ","); {
		case isUpstream:
			w.upstreams = append(w.upstreams, resource.Upstream{
				Name: name, Registry: flags[0], Offline: slices.Contains(flags, "offline"),
				PlainNames: new(slices.Contains(flags, "plain")), ShortNames: slices.Contains(flags, "short"),
			})
		case word[0] == '!':
			w.rules = append(w.rules, word[1:])
		case word[0] == '-':
			w.deleted = append(w.deleted, meta.RepoName(word[1:]))
		default:
			w.stored = append(w.stored, meta.RepoName(word))
		}
	}
	return w
}

func (world) Ours(host string) bool                      { return host == "own.test" || host == "own.test:5000" }
func (world) IsLocal(_ meta.RepoName, tag meta.Tag) bool { return tag == "own" }
func (w world) Stores(repo meta.RepoName) bool           { return slices.Contains(w.stored, repo) }

func (w world) Knows(repo meta.RepoName) bool {
	return w.Stores(repo) || slices.Contains(w.deleted, repo)
}

func (w world) HasNamespace(namespace string) bool {
	return slices.ContainsFunc(w.stored, func(r meta.RepoName) bool { return strings.HasPrefix(string(r), namespace+"/") })
}

func (w world) Upstreams() iter.Seq2[string, resource.Upstream] {
	return func(yield func(string, resource.Upstream) bool) {
		for _, u := range w.upstreams {
			if !yield(u.Name, u) {
				return
			}
		}
	}
}

func (w world) Upstream(name string) resource.Upstream {
	for _, u := range w.upstreams {
		if u.Name == name {
			return u
		}
	}
	return resource.Upstream{}
}

func (w world) CacheOf(host string) resource.Upstream {
	for _, u := range w.upstreams {
		if naming.SameHost(u.Registry, host) {
			return u
		}
	}
	return w.Upstream(naming.Host(host))
}

func (w world) Twins(short, full meta.RepoName) names.Twins {
	t := names.Twins{Stored: w.Stores(short)}
	for _, rule := range w.rules {
		onShort, onFull := meta.MatchGlob(rule, string(short)), meta.MatchGlob(rule, string(full))
		t.RuleOnShort, t.RuleOnFull = t.RuleOnShort || onShort && !onFull, t.RuleOnFull || onFull && !onShort
	}
	return t
}

// requestOf reads [NS ]PATH, then :TAG or @ for a manifest. Without these, it is a push.
func requestOf(text string) (q names.Request) {
	if host, rest, has := strings.Cut(text, " "); has {
		q.Host, text = host, rest
	}
	text, q.ByContent = strings.CutSuffix(text, "@")
	repo, tag, _ := strings.Cut(text, ":")
	q.Repo, q.Tag, q.ReadsManifest = meta.RepoName(repo), meta.Tag(tag), q.ByContent || tag != ""
	return q
}

const (
	hub   = "docker.io=docker.io "
	short = "docker.io/web"
	full  = "docker.io/library/web"
)

func TestTheMeaningsOfRequests(t *testing.T) {
	for _, row := range []struct{ why, world, request, want string }{
		{"an own image", "team/app " + hub, "team/app:1", "team/app"},
		{"ns is this registry", "team/app " + hub, "own.test:5000 team/app:1", "team/app"},

		{"containerd", "quay.io=quay.io", "quay.io a/b:1", "quay.io/a/b"},
		{"containerd, a cache with its own name", "quay=quay.io quay.io/c/d", "quay.io a/b:1", "quay/a/b quay.io/a/b"},
		{"containerd, loaded images", "quay.io/a/b", "quay.io a/b:1", "quay.io/a/b"},
		{"containerd, a port", "v.test-5000/a/b", "V.test:5000 a/b:1", "v.test-5000/a/b"},
		{"containerd, the port 443", "quay.io/a/b", "quay.io:443 a/b:1", "quay.io/a/b"},
		{"containerd, an alias of Docker Hub", hub, "registry-1.docker.io library/web:1", full},
		{"containerd, an unknown registry", "a/b", "quay.io a/b:1", ""},
		{"podman and CRI-O", "quay.io=quay.io", "quay.io/a/b:1", "quay.io/a/b"},
		{"podman, a cache with its own name", "quay=quay.io quay.io/c/d", "quay/a/b:1", "quay/a/b quay.io/a/b"},

		{"a plain name needs the setting", "quay.io=quay.io,offline a/b", "quay.io a/b:1", "quay.io/a/b"},
		{"a plain name for containerd", "quay.io=quay.io,offline,plain a/b", "quay.io a/b:1", "quay.io/a/b a/b"},
		{"a plain name for podman", "quay.io=quay.io,offline,plain a/b", "quay.io/a/b:1", "quay.io/a/b a/b"},
		{
			"an official plain name", "docker.io=docker.io,offline,plain library/web", short + ":1",
			full + " web library/web (" + short + ")",
		},
		{"a second cache has its own rules", "q.io=q.io two=q.io q.io/a/b", "two/a/b:1", "two/a/b"},
		{"a digest needs no setting", "a/b", "quay.io a/b@", "a/b"},

		{"override_path", "quay.io/a/b", "quay.io quay.io/a/b:1", "quay.io/a/b quay.io/quay.io/a/b"},
		{"override_path, a port", "v=v.test:5000", "v.test:5000 v.test-5000/a:1", "v/a v/v.test-5000/a"},
		{"the doubled name is stored", "q.io=q.io q.io/q.io/a", "q.io q.io/a:1", "q.io/q.io/a q.io/a"},
		{"a rewrite to Docker Hub's cache", "hub=docker.io", "docker.io hub/a/b:1", "hub/a/b hub/hub/a/b"},
		{"a rewrite, or a namespace", "quay=quay.io", "quay.io quay/a/b:1", "quay/quay/a/b quay/a/b"},
		{"a stored namespace", "quay=quay.io quay/quay/a/b", "quay.io quay/a/b:1", "quay/quay/a/b"},
		{"a namespace, for certain", "quay=quay.io", "quay.io quay/busybox:1", "quay/quay/busybox"},
		{"the path has another registry", "q.io=q.io g.io=g.io", "q.io g.io/a/b:1", "q.io/g.io/a/b"},

		{"docker, an official image", hub, "library/web:1", "library/web " + full},
		{"docker, another image", hub, "a/b:1", "a/b"},
		{"docker, with shortNames", "docker.io=docker.io,short", "a/b:1", "a/b docker.io/a/b"},
		{"docker, behind an air gap", "", "a/b:1", "a/b docker.io/a/b"},
		{"one word is never fetched", hub, "web:1", "web"},
		{"one word, behind an air gap", "", "web:1", "web " + full},

		{"a chart's prefix", hub, short + ":1", full + " (" + short + ")"},
		{"a chart's prefix, behind an air gap", full, short + ":1", full + " (" + short + ")"},
		{"a cache with its own name", "hub=docker.io", "hub/web:1", "hub/library/web (hub/web)"},
		{"with ns", hub, "docker.io web:1", full + " (" + short + ")"},
		{"a push", hub, short, full + " (" + short + ")"},
		{"other registries have no library", "quay.io=quay.io", "quay.io/web:1", "quay.io/web"},
		{"nor has a cache of another registry", "docker.io=centre.test", short + ":1", short + " " + full},
		{"the short name never stands in", hub + short, full + ":1", full},
		{"the short name is stored", hub + short, short + ":1", short + " " + full},
		{"a rule covers both", hub + short + " !docker.io/*", short + ":1", short + " " + full},
		{"a rule has the short name", hub + "!" + short, short + ":1", short},
		{"rules have each name", hub + "!" + short + " !" + full, short + ":1", short},
		{"a rule has the full name", hub + short + " !" + full, short + ":1", full + " " + short + " (" + short + ")"},
		{"... but the tag was pushed", hub + short + " !" + full, short + ":own", short + " " + full},
		{"... but it is a push", hub + short + " !" + full, short, short + " " + full},
		{"... but there is no cache", short + " !" + full, short + ":1", short + " " + full},
	} {
		w, q := worldOf(row.world), requestOf(row.request)
		name := names.Resolve(w, q)
		got := strings.Trim(fmt.Sprint(name.Places), "[]")
		if name.Short != "" {
			got += " (" + string(name.Short) + ")"
		}
		if got != row.want {
			t.Errorf("%s: %q means %q, want %q", row.why, row.request, got, row.want)
		}
		if q.Host == "" && !names.IsShort(w, q.Repo) && name.Places[0] != q.Repo {
			t.Errorf("%s: the fast path of a pull skips %q", row.why, got)
		}
	}
}

func TestTheMeaningsOfTypedNames(t *testing.T) {
	for _, row := range []struct{ world, text, want string }{
		{"a/b", "a/b:1", "a/b:1"},
		{full, "web:1", "web:1"},
		{"", "sha256:0123", "sha256:0123"},
		{"a/b", "own.test:5000/a/b@sha256:0123", "a/b@sha256:0123"},
		{"a/b", "own.test/a/b", "a/b"},
		{"a/b own.test/a/b", "own.test/a/b", "own.test/a/b"},
		{"a/b", "v.test:5000/a/b:1", "v.test-5000/a/b:1"},
		{"a/b v=v.test:5000,plain", "V.test:5000/a/b:1", "v/a/b:1"},
		{"v=v.test v.test/a/b", "v.test/a/b:1", "v.test/a/b:1"},
		{"v=v.test v.test/a/b", "v.test:443/a/b:1", "v.test/a/b:1"},
		{"v=v.test v/a/b", "v.test/a/b:1", "v/a/b:1"},
		{"q.io=q.io two=q.io q.io/a/b", "two/a/b:1", "two/a/b:1"},
		{"a/b", "[::1]:5000/a/b:1", "[::1]:5000/a/b:1"},
		{full, short + ":1", full + ":1"},
		{full, "index.docker.io/web", full},
		{full, "own.test:5000/" + short, full},
		{"hub=docker.io", short, "hub/library/web"},
		{full + " " + short, short + ":1", short + ":1"},
	} {
		if got := names.Source(worldOf(row.world), row.text); got != row.want {
			t.Errorf("with %q, %q means %q, want %q", row.world, row.text, got, row.want)
		}
	}
}

func TestTheUseOfATypedNameLimitsItsCompletion(t *testing.T) {
	for _, row := range []struct {
		world      string
		use        names.Use
		text, want string // want is "" for an error
	}{
		{full, names.Delete, short, short},
		{"a/b", names.Delete, "own.test:5000/a/b:1", "a/b:1"},
		{"a/b", names.Delete, "own.test/a/b", "own.test/a/b"},
		{"v=v.test v/a/b", names.Delete, "v.test/a/b", "v.test/a/b"},
		{"a/b", names.Delete, "v.test:5000/a/b", ""},
		{"", names.Write, short + ":1", full + ":1"},
		{short, names.Write, short + ":1", short + ":1"},
		{"!" + short, names.Write, short + ":1", short + ":1"},
		{"v=v.test", names.Write, "v.test/a/b", "v.test/a/b"},
		{"", names.Write, "proxy.test:8443/" + short, full},
		{"", names.Write, "v.test:5000/a/b", ""},
		{full + " -" + short, names.Restore, short + ":1", short + ":1"},
		{"-" + full, names.Restore, short + ":1", full + ":1"},
		{"", names.Restore, "v.test:5000/a/*", "v.test-5000/a/*"},
		{full, names.List, "docker.io/team", "docker.io/team"},
		{"v=v.test:5000", names.List, "v.test:5000/a/*", "v/a/*"},
		{"", names.List, "own.test/team", "team"},
		{full, names.Read, `"docker://` + short + `:1"`, full + ":1"},
		{"docker.io=centre.test " + full, names.Read, short, full},
	} {
		got, err := names.Typed{Text: row.text, Use: row.use, Server: "proxy.test:8443"}.Local(worldOf(row.world))
		if got != row.want || (err != nil) != (row.want == "") {
			t.Errorf("with %q, %s of %q means %q (%v), want %q", row.world, row.use, row.text, got, err, row.want)
		}
	}
}

func TestAHiddenRepositoryChangesNoName(t *testing.T) {
	for _, use := range []names.Use{names.Read, names.Restore, names.Write} {
		for _, text := range []string{short, "own.test/a/b", "v.test/a/b", "v.test:443/a/b"} {
			typed := names.Typed{Text: text, Use: use, Sees: func(meta.RepoName) bool { return false }}
			without, errWithout := typed.Local(worldOf("v=v.test"))
			with, errWith := typed.Local(worldOf("v=v.test own.test/a/b v.test/a/b " + short))
			if with != without || fmt.Sprint(errWith) != fmt.Sprint(errWithout) {
				t.Errorf("%s of %q means %q (%v), or %q (%v)", use, text, with, errWith, without, errWithout)
			}
		}
	}
}

func TestARuleMustNotCoverOnlyAShortName(t *testing.T) {
	w := worldOf("hub=docker.io shop/api")
	for pattern, valid := range map[string]bool{
		short: false, "hub/web": false, "docker.io/we*": false, "docker.io/???": false,
		full: true, "docker.io": true, "docker.io/*": true, "docker.io/*b": true, "docker.io/web/*": true,
		"quay.io/web": true, "own.test/shop/api": false, "own.test/shop/*": false, "own.test/new/app": true,
	} {
		if err := names.CheckRule(w, pattern); (err == nil) != valid {
			t.Errorf("%s: %v", pattern, err)
		}
	}
	if names.CheckRole(w, "docker.io/acme*") != nil || names.CheckRole(w, short) == nil {
		t.Error("a role must be able to cover namespaces, but not only a short name")
	}
	if err := names.CheckRule(w, short, short, "docker.io/library/*"); err != nil {
		t.Errorf("a gate with both names: %v", err)
	}
}

func TestWhatMirrorsFill(t *testing.T) {
	for _, row := range []struct{ world, path, want string }{
		{hub, "web", full},
		{hub + short, "library/web", full},
		{hub + short, "web", full + " " + short},
		{hub + "!" + short, "web", full + " " + short},
		{"docker.io=centre.test", "web", short},
	} {
		w := worldOf(row.world)
		if got := strings.Trim(fmt.Sprint(names.Mirrored(w, w.upstreams[0], row.path)), "[]"); got != row.want {
			t.Errorf("with %q, a mirror of %q fills %q, want %q", row.world, row.path, got, row.want)
		}
	}
}
