package airgap_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestEachTargetHasItsOwnCatalog(t *testing.T) {
	s := newSite(t)
	s.push(operatorHost+"/"+index, "v4.20", s.publishCatalog(0, "a")) // the name under release 1.5
	s.publishCatalog(1, "a", "b", "c")
	mirror := operators("targetCatalog: team/one, packages: [{name: a}]", "targetCatalog: team/one, packages: [{name: c}]",
		"targetTag: two, packages: [{name: b}]", "targetCatalog: team/all, targetTag: v1, full: true")
	need := s.file("")
	s.Run("ready", "-f", s.configuration(mirror), "--missing", need, "--data", s.Options.Data)
	text, err := os.ReadFile(need)
	s.noError(err)
	s.wantText(string(text), "targetCatalog: team/one", "targetTag: two")

	s.wantText(s.run("bundle", "load", s.create(mirror)), catalogName+" gets no updates")
	s.run("ready", "-f", s.configuration(mirror))
	c := s.configure()
	c.wantOffer("skerry-one-v4-20", "a", "c")
	c.wantOffer("skerry-redhat-operator-index-two", "b")
	c.wantOffer("skerry-all-v1", "a", "b", "c")
	s.wantText(c.notes, "subscriptions to "+sourceName+" no longer get updates")

	// oc-mirror pins a configuration in this way.
	pinned := fmt.Sprintf("operators: [{catalog: '%s/%s@%s', targetTag: v4.20, packages: [{name: d}]}]",
		operatorHost, index, s.publishCatalog(0, "d", "e").Digest)
	for name, mirror := range map[string]string{"d": pinned, "e": operators("packages: [{name: e}]")} {
		s.run("bundle", "load", s.create(mirror))
		c = s.configure()
		c.wantOffer(sourceName, name)
		if strings.Contains(c.notes, "no longer get updates") {
			t.Errorf("a file updates the catalog, but:\n%s", c.notes)
		}
	}
}

func TestMistakesInTargets(t *testing.T) {
	s := newSite(t)
	const clash = "operators: [{catalog: 'r.test/a:1', targetCatalog: c}, {catalog: 'r.test/b:1', targetCatalog: c}]"
	for mirror, want := range map[string]string{
		operators("targetCatalog: 'team/a:v1'"): "put a tag into targetTag",
		operators("targetTag: 'v*'"):            "write a tag",
		clash:                                   "the same name as r.test/a:1",
	} {
		out, _ := s.Run(append(s.createCommand(t.TempDir(), mirror), "--data", s.Options.Data)...)
		s.wantText(out, want)
	}
}

func TestDiffAndLoadNameWhatAClusterLoses(t *testing.T) {
	s := newSite(t)
	s.push(index, "v4.20", s.publishCatalog(0, "a", "b"))
	for i, wants := range [][]string{{"no longer offer b:", "minVersion: 1.0.0"}, {"no update path for a 1.0.2 of"}} {
		s.publishCatalog(2*i+2, "a", "b")
		bundle := t.TempDir()
		s.run(s.createCommand(bundle, operators("packages: [{name: a}]"))...) // an inventory would add the path
		s.wantText(s.run("bundle", "diff", bundle), wants...)
		s.wantText(s.run("bundle", "load", bundle), wants...)
	}
}

func TestPushedOperatorsGetMirrorsOrAWarning(t *testing.T) {
	s := newSite(t)
	s.push("mirror/ocp/"+index, "v4.20", s.publishCatalog(0, "a"))
	s.wantText(s.configure().notes, "Warning: no mirror leads to 1 image from "+operatorHost)
	s.push("mirror/ocp/a/bundle", "", s.operator("a", 0))
	c := s.configure()
	c.wantOffer(sourceName, "a")
	if strings.Contains(c.notes, "Warning") || strings.Contains(c.mirrorSets, "ImageTagMirrorSet") {
		t.Errorf("%s%s", c.notes, c.mirrorSets)
	}
}
