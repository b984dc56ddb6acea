package node_test

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/faketime"
)

// The tables in waysin_test.go, waysout_test.go and waysdelete_test.go set each way of an image against each rule.
// Every cell runs on a new registry. Every way also runs without a rule, so that a broken way cannot pass for an
// obedient one.

// A way tries to bring, pass on or delete the image of a [wayWorld].
type way struct {
	name string
	repo meta.RepoName // "" means team/app
	// prepare runs before the rule is set. The attempt returns what the user is told, and may be repeated.
	prepare func(*wayWorld) attempt
	cells   cells
}

type attempt func() (told any)

// A wayRule can stop a way.
type wayRule struct {
	name string
	says string          // a part of the text that a stopped user gets
	gate string          // the fields of a gate that exists before the images; "" for none
	pods bool            // a pod runs the image
	set  func(*wayWorld) // may be nil
}

// cells has a cell for the name of each rule.
type cells map[string]cell

type cell struct {
	run, stops bool
	reason     string
	dir, test  string
}

// obeys is the cell of a rule that stops the way.
var obeys = cell{run: true, stops: true}

// exempt is the cell of a rule in spite of which the way must work.
func exempt(reason string) cell { return cell{run: true, reason: reason} }

// unrelated is the cell of a rule that the way cannot meet.
func unrelated(reason string) cell { return cell{reason: reason} }

// testedBy is the cell of a way that needs more than these nodes. dir is the package of the test.
func testedBy(dir, test string) cell { return cell{dir: dir, test: test} }

// except returns a copy with some other cells.
func (c cells) except(others cells) cells {
	c = maps.Clone(c)
	maps.Copy(c, others)
	return c
}

// checkWays runs a table. done reports whether a way has had its effect, and what a client is told otherwise.
func checkWays(t *testing.T, ways []way, rules []wayRule, done func(*wayWorld) (bool, string)) {
	t.Helper()
	for _, way := range ways {
		if len(way.cells) > len(rules) {
			t.Errorf("%s has a cell for an unknown rule", way.name)
		}
		run := func(rule wayRule, stops bool) {
			faketime.Run(t, way.name+"/"+rule.name, func(t *testing.T) {
				newWayWorld(t, way.repo, rule).check(way, rule, stops, done)
			})
		}
		if way.prepare != nil {
			run(wayRule{name: "no rule"}, false)
		}
		for _, rule := range rules {
			switch c := way.cells[rule.name]; {
			case !c.stops && c.reason == "" && c.test == "":
				t.Errorf("%s must obey the rule %q, or give a reason", way.name, rule.name)
			case c.run:
				run(rule, c.stops)
			case c.test != "" && !hasTest(c.dir, c.test):
				t.Errorf("%s, %s: %s has no %s", way.name, rule.name, c.dir, c.test)
			}
		}
	}
}

func hasTest(dir, name string) bool {
	paths, _ := filepath.Glob(filepath.Join("../..", dir, "*_test.go")) // the pattern is valid
	return slices.ContainsFunc(paths, func(path string) bool {
		text, err := os.ReadFile(path)
		return err == nil && bytes.Contains(text, []byte("func "+name+"("))
	})
}

// A wayWorld is a registry with one repository under test.
type wayWorld struct {
	*node
	repo meta.RepoName
	// good passes the gate, and bad fails it. bad is the image that comes in or goes out, and good is deleted.
	good, bad ocitest.Image
	machine   string // the secret of a robot that may only pull
	origin    string // the upstream or the centre, by whose name the image policy knows the repository
	receiver  *node  // of a way out
	received  bool   // by a way out without a receiver
}

func newWayWorld(t *testing.T, repo meta.RepoName, rule wayRule) *wayWorld {
	t.Helper()
	w := &wayWorld{repo: cmp.Or(repo, "team/app"), good: runnable("good"), bad: runnable("bad")}
	cfg := appliance.Config{Data: t.TempDir()}
	if rule.pods {
		cfg.Kubeconfig = kubeconfig(t, fakeKubernetes(t, fmt.Sprint(w.repo, "@", w.good.Digest)))
	}
	w.node = start(t, cfg)
	w.machine = w.robot("machine", "system:image-puller on *")
	if rule.gate != "" {
		w.gate(fmt.Sprintf("repositories: [%s], %s", w.repo, rule.gate))
		w.judgeAll(w.bad.Digest)
	}
	return w
}

func (w *wayWorld) check(way way, rule wayRule, stops bool, done func(*wayWorld) (bool, string)) {
	try := way.prepare(w)
	if rule.set != nil {
		rule.set(w)
	}
	var told string
	await.Within(30*time.Second).Showing(func() string { return told }).Until(w.t, "the way has ended", func() bool {
		result := try()
		happened, more := done(w)
		told = fmt.Sprintf("%+v %s", result, more)
		if happened && stops {
			w.t.Fatalf("the rule has not stopped the way: %s", told)
		}
		return happened || stops && strings.Contains(told, rule.says)
	})
	if stops && rule.name == "guarded tag" {
		w.awaitServed(w.good)
	}
}

// stable returns the name of the tag that machines run.
func (w *wayWorld) stable() string { return string(w.repo) + ":stable" }

func (w *wayWorld) pullStable() reply {
	return w.doAs(w.machine, http.MethodGet, "/v2/"+string(w.repo)+"/manifests/stable", nil)
}

func (w *wayWorld) awaitServed(image ocitest.Image) {
	w.t.Helper()
	eventually(w.t, "machines get the image", func() bool { return w.pullStable().body == string(image.Payload) })
}

// runGood lets machines run the good image.
func (w *wayWorld) runGood() {
	w.pushImage(string(w.repo), "stable", w.good)
	w.awaitServed(w.good)
}

// cacheOf makes far the upstream plant of n, and allows imports from it. n has the administrator's credentials.
func (n *node) cacheOf(far *node) *upstreamProxy {
	l := newProxy(n.t, far)
	n.giveLogin(l.host, far.password)
	n.apply("apiVersion: config.openshift.io/v1\nkind: Image\nmetadata: {name: cluster}\nspec: {registrySources: " +
		"{insecureRegistries: ['" + l.host + "']}, allowedRegistriesForImport: [{domainName: '" + l.host + "'}]}\n")
	n.upstream(l, "freshFor: 0s")
	return l
}

// both joins a result and its error.
func both[T any](result T, err error) any { return fmt.Sprintf("%+v %v", result, err) }

func (n *node) rollOut() {
	n.apply("apiVersion: skerry.dev/v1\nkind: Rollout\nmetadata: {name: base}\n" +
		"spec: {images: [{repository: team/app, tags: [stable]}]}\n")
}

// These rules are in several tables.
var (
	immutableRule = wayRule{name: "immutable", says: "immutable", set: func(w *wayWorld) {
		w.noError(w.client().ChangeTagRules(w.t.Context(), func([]meta.TagRule) ([]meta.TagRule, error) {
			return []meta.TagRule{{Repositories: string(w.repo), Tags: "stable"}}, nil
		}))
	}}
	readOnlyRule = wayRule{name: "read-only", says: "read-only", set: func(w *wayWorld) { w.config("{readOnly: true}") }}
	gateRule     = wayRule{name: "gate", says: "vulnerability", gate: "failOn: high"}
	blockRule    = wayRule{name: "block", says: "blocked", set: func(w *wayWorld) { w.block(w.bad.Digest.String()) }}
	imageIDRule  = wayRule{name: "image ID", says: "blocked", set: func(w *wayWorld) {
		w.pushImage("other/app", "1", rewritten(w.bad))
		w.block("other/app:1")
	}}
)
