package ready_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/kube/usage"
	"skerry.dev/skerry/meta"
)

const (
	oldCatalog  = here + "/index:v4.19"
	nextCatalog = here + "/index:v4.21"
)

// An operatorCase is a cluster with OpenShift 4.20 that mirrors only quay.io, and runs version 1.0.0 of package a.
type operatorCase struct {
	name string
	// catalogs has the versions in each tag of the catalog. Each version replaces the one before. It may have options,
	// as in 1.1.0,deprecated,image=r.test; see [world.bundleDocuments].
	catalogs map[string]string
	change   func(*usage.Subscription)
	problem  string // a part of the only problem
	warning  string // a part of the only note
}

// pushCatalog pushes a catalog with the one channel stable, and its images.
func (w *world) pushCatalog(tag, versions string) {
	w.t.Helper()
	var text []byte
	previous := ""
	for field := range strings.FieldsSeq(versions) {
		version, rest, _ := strings.Cut(field, ",")
		options := map[string]string{}
		for option := range strings.SplitSeq(rest, ",") {
			key, value, _ := strings.Cut(option, "=")
			options[key] = cmp.Or(value, "yes")
		}
		for _, doc := range w.bundleDocuments(version, previous, options) {
			line, err := json.Marshal(doc)
			w.must(err)
			text = append(text, line...)
		}
		previous = "a.v" + version
	}

	labels := map[string]string{olm.ConfigsLabel: "/configs"}
	w.push("index", tag, releasetest.NewImage(w.t, "amd64", labels, map[string]string{"configs/a.json": string(text)}))
}

func (w *world) bundleDocuments(version, previous string, options map[string]string) (docs []any) {
	type object = map[string]any
	image := func(kind string) string {
		repo := cmp.Or(options[kind], "quay.io") + "/a/" + kind
		i := releasetest.NewImage(w.t, "amd64", nil, map[string]string{kind: version})
		if options["absent"] != kind {
			w.push(meta.RepoName(repo), "", i)
		}
		return repo + "@" + i.Digest.String()
	}

	name := "a.v" + version
	entry := object{"name": name, "replaces": previous}
	if options["gap"] != "" || options["skipRange"] != "" {
		entry = object{"name": name, "skipRange": strings.ReplaceAll(options["skipRange"], "_", " ")}
	}
	if options["deprecated"] != "" {
		docs = append(docs, object{
			"schema": olm.SchemaDeprecations, "package": "a",
			"entries": []object{{"reference": object{"schema": olm.SchemaBundle, "name": name}}},
		})
	}

	properties := []object{{"type": olm.ProvidesPackage, "value": object{"version": version}}, {"type": options["has"]}}
	related := []object{{"image": image("operator")}, {"name": "extra", "image": image("operand")}}
	return append(docs,
		object{"schema": olm.SchemaChannel, "package": "a", "name": "stable", "entries": []object{entry}},
		object{
			"schema": olm.SchemaBundle, "package": "a", "name": name, "image": image("image"),
			"relatedImages": related, "properties": properties,
		})
}

func (c operatorCase) world(t *testing.T) *world {
	t.Helper()
	w := newOperatorWorld(t)
	w.turnOn("stable-4.20 4.20.1")
	w.runs(w.publish("4.20.1"), "stable-4.20")
	for tag, versions := range c.catalogs {
		w.pushCatalog(tag, versions)
	}

	s := usage.Subscription{
		Name: "a", Extension: true, Catalogs: ranked(ourCatalog), Package: "a", Installed: "a.v1.0.0", Version: "1.0.0",
	}
	if c.change != nil {
		c.change(&s)
	}
	w.setup.Subscriptions = []usage.Subscription{s}
	return w
}

func (c operatorCase) check(t *testing.T, w *world) {
	t.Helper()
	r, err := w.Ready(t.Context(), api.Viewer{Admin: true}, to())
	w.must(err)
	problems := slices.DeleteFunc(r.Problems, func(p string) bool { return strings.Contains(p, string(usage.PartLogins)) })

	isOnly := func(all []string, prefix, part string) bool {
		if part == "" {
			return len(all) == 0
		}
		return len(all) == 1 && strings.HasPrefix(all[0], prefix) && strings.Contains(all[0], part)
	}
	if len(r.Missing) > 0 || !isOnly(problems, "", c.problem) || !isOnly(r.Notes, api.WarningNote, c.warning) {
		t.Errorf("got %v, %q and %q, want problem %q and warning %q", r.Missing, problems, r.Notes, c.problem, c.warning)
	}
}

func runOperatorCases(t *testing.T, cases []operatorCase) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) { c.check(t, c.world(t)) })
	}
}

func current(versions string) map[string]string { return map[string]string{"v4.20": versions} }

func from(images ...string) func(*usage.Subscription) {
	return func(s *usage.Subscription) { s.Catalogs = ranked(images...) }
}

func asSubscription(s *usage.Subscription) {
	s.Extension, s.Channels, s.Version = false, []string{"stable"}, ""
}

func within(versions string) func(*usage.Subscription) {
	return func(s *usage.Subscription) { s.Range = versions }
}

func newWithin(versions string) func(*usage.Subscription) {
	return func(s *usage.Subscription) { s.Installed, s.Version, s.Range = "", "", versions }
}

func TestAnUpdateNeedsMirrors(t *testing.T) {
	const none = "no mirror of the cluster leads to this registry for r.test/a/"
	runOperatorCases(t, []operatorCase{
		{name: "mirrored", catalogs: current("1.0.0 1.1.0 1.2.0")},
		{name: "bundle", catalogs: current("1.0.0 1.1.0,image=r.test 1.2.0"), problem: none + "image"},
		{name: "operator", catalogs: current("1.0.0 1.1.0,operator=r.test"), problem: none + "operator"},
		{name: "operand", catalogs: current("1.0.0 1.1.0,operand=r.test"), warning: none + "operand"},
		{name: "blocked", catalogs: current("1.0.0 1.1.0,operand=r.test,absent=operand")},
		{name: "passed", catalogs: current("1.0.0 1.1.0,operator=r.test 1.2.0"), warning: none + "operator"},
		{name: "pinned", catalogs: current("1.0.0 1.1.0,image=r.test"), change: within("1.0.0")},
		{
			name: "OLM v0", catalogs: current("1.0.0 1.1.0,operator=r.test 1.2.0"), change: asSubscription,
			problem: none + "operator",
		},
		{
			name: "manual approval", catalogs: current("1.0.0 1.1.0,operator=r.test"), warning: none + "operator",
			change: func(s *usage.Subscription) {
				asSubscription(s)
				s.Manual = true
			},
		},
		{
			name: "beside an unknown catalog", catalogs: current("1.0.0 1.1.0,image=r.test"),
			change: from("r.test/other:1", ourCatalog), warning: none + "image",
		},
	})
}

func TestACatalogNeedsThePullSecret(t *testing.T) {
	const denied = "has no credentials for " + here
	withSecrets := func(s *usage.Subscription) {
		asSubscription(s)
		s.Catalogs[0].HasSecrets = true
	}
	for _, c := range []operatorCase{
		{name: "OLM v1", problem: denied},
		{name: "OLM v0", change: asSubscription, warning: denied},
		{name: "own secrets", change: withSecrets},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.catalogs = current("1.0.0")
			w := c.world(t)
			authority, err := auth.New(auth.Config{Source: w.meta.DB, Key: make([]byte, 32)})
			w.must(err)
			w.Authenticate = authority.Authenticate
			w.setup.Unread, w.setup.Version.Image = nil, "" // the release would need the secret, too
			c.check(t, w)
		})
	}
}

func TestExtensionsResolveByTheRulesOfOLMv1(t *testing.T) {
	const dependency, advice = "a.v1.1.0 in " + ourCatalog + " has a dependency", `">=4.20.0-0 <4.21.0-0"`
	twoCatalogs := map[string]string{"v4.20": "1.0.0", "team": "1.0.0"}
	cases := []operatorCase{
		{name: "suffix", catalogs: current("4.20.1-202601"), change: newWithin("4.20.x"), problem: advice},
		{name: "suffix of the lowest", catalogs: current("4.20.0-1"), change: newWithin("4.20.x"), problem: advice},
		{name: "advice", catalogs: current("4.20.1-202601"), change: newWithin(">=4.20.0-0 <4.21.0-0")},
		{name: "suffix without a range", catalogs: current("4.20.1-202601"), change: newWithin("")},
		{name: "skipRange", catalogs: current("1.1.0,skipRange=>=_1.0.0-0_<1.1.0_||_0.9.x")},
		{name: "invalid skipRange", catalogs: current("1.1.0,skipRange=^1.0"), problem: "skipRange is valid"},
		{name: "dependency outside", catalogs: current("1.0.0 1.1.0,has=olm.constraint"), change: within("1.0.x")},
		{name: "dependency skipped", catalogs: current("1.0.0 1.1.0,has=olm.constraint 1.2.0,skipRange=<1.2.0")},
		{name: "dependency in OLM v0", catalogs: current("1.0.0 1.1.0,has=olm.constraint"), change: asSubscription},
		{name: "different priorities", catalogs: twoCatalogs, change: from(ourCatalog, here+"/index:team")},
		{
			name: "equal priorities", catalogs: twoCatalogs, problem: "have the same priority",
			change: func(s *usage.Subscription) {
				s.Catalogs = []usage.Catalog{{Image: ourCatalog}, {Image: here + "/index:team"}}
			},
		},
		{
			name: "the preferred catalog lacks an image", problem: "cannot update without quay.io/a/image",
			catalogs: map[string]string{"v4.20": "1.0.0", "team": "1.0.0 1.1.0,absent=image"},
			change: func(s *usage.Subscription) {
				s.Catalogs = []usage.Catalog{{Image: ourCatalog}, {Image: here + "/index:team", Priority: 1}}
			},
		},
	}
	for _, kind := range []string{olm.RequiresPackage, olm.RequiresAPI, "olm.constraint"} {
		versions := fmt.Sprintf("1.0.0 1.1.0,has=%s 1.2.0", kind)
		cases = append(cases, operatorCase{name: kind, catalogs: current(versions), problem: dependency})
	}
	runOperatorCases(t, cases)
}

func TestAnUpdateThatIsNeverTakenGetsAWarning(t *testing.T) {
	const stays = "a stays at 1.0.0, although " + ourCatalog + " has 1.1.0: "
	moved := map[string]string{"v4.19": "1.0.0", "v4.20": "1.0.0 1.1.0"}
	runOperatorCases(t, []operatorCase{
		{name: "old catalog first", catalogs: moved, change: from(oldCatalog, ourCatalog), warning: "rm index:v4.19"},
		{name: "old catalog last", catalogs: moved, change: from(ourCatalog, oldCatalog)},
		{name: "only the old catalog", catalogs: moved, change: from(oldCatalog), warning: stays + "its source is still"},
		{
			name: "old source in OLM v0", catalogs: moved, warning: stays + "its source is still",
			change: func(s *usage.Subscription) {
				asSubscription(s)
				s.Catalogs = ranked(oldCatalog)
			},
		},
		{
			name: "before the cluster's update", change: from(ourCatalog, nextCatalog),
			catalogs: map[string]string{"v4.20": "1.0.0", "v4.21": "1.0.0 1.1.0,image=r.test"},
		},
		{
			name: "update for the previous release", change: from(ourCatalog, oldCatalog),
			catalogs: map[string]string{"v4.19": "1.0.0 1.0.1", "v4.20": "1.0.0"},
		},
		{
			name: "deprecation beats priority", change: from(oldCatalog, ourCatalog),
			catalogs: map[string]string{"v4.19": "1.0.0,deprecated", "v4.20": "1.0.0 1.1.0"},
		},
		{name: "deprecated", catalogs: current("1.0.0 1.1.0,deprecated"), warning: stays + "OLM v1 avoids"},
		{name: "no path", catalogs: current("1.0.0 1.1.0 2.1.0,gap"), warning: "set minVersion: 1.1.0"},
		{name: "suffix", catalogs: current("1.0.0 1.0.1-1"), change: within("1.0.x"), warning: `">=1.0.0-0 <1.1.0-0"`},
		{name: "pinned", catalogs: current("1.0.0 1.1.0 2.0.0-1"), change: within("<1.1.0")},
		{
			name: "startingCSV", catalogs: current("1.0.0 1.1.0"),
			change: func(s *usage.Subscription) {
				asSubscription(s)
				s.Installed, s.Start = "", "a.v1.0.0"
			},
		},
	})
}
