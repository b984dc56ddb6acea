//go:build older

package deletions_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/test/skerry"
)

// addRules protects some tags, blocks an image and creates retention policies.
func addRules(t *testing.T, c *content, s *skerry.Server) {
	t.Helper()
	r, data := c.rand, "--data="+s.Options.Data
	s.Must("tag", "protect", data, pick(r, "prod/*", "*"), "v*", "--except", "*-rc")
	s.Must("tag", "protect", data, pick(r, repositories()...), pick(r, "build-*1", "pr-*7", "latest", "sha256-*"))
	s.Must("block", data, "--yes", "--reason", "test", pick(r, c.images...).Digest.String())

	// The command rejects a rule whose tags an earlier rule deletes.
	const drawsMax = 100
	file := filepath.Join(t.TempDir(), "policies.yaml")
	for range drawsMax {
		if err := os.WriteFile(file, []byte(randomPolicies(r)), 0o600); err != nil {
			t.Fatal(err)
		}
		out, code := s.Run("apply", data, "-f", file)
		if code == 0 {
			return
		}
		if !strings.Contains(out, "never applies") {
			t.Fatalf("apply exits with %d:\n%s", code, out)
		}
	}
	t.Fatalf("apply has rejected the order of the rules %d times", drawsMax)
}

func randomPolicies(r *rand.Rand) string {
	// Policies apply in the order of their names, so no random rule can keep these builds.
	policies := []string{policy("builds", fmt.Sprintf(
		`{repositories: [%s], tags: ["pr-*"], keep: {mostRecentlyPushedCount: %d}}`, busyRepo, 1+r.IntN(10)))}
	for i := range 2 + r.IntN(3) {
		var rules []string
		for range 1 + r.IntN(3) {
			rules = append(rules, randomRule(r))
		}
		policies = append(policies, policy(fmt.Sprint("random-", i), rules...))
	}
	return strings.Join(policies, "---\n")
}

func policy(name string, rules ...string) string {
	return fmt.Sprintf("apiVersion: skerry.dev/v1\nkind: RetentionPolicy\nmetadata: {name: %s}\n"+
		"spec: {rules: [%s]}\n", name, strings.Join(rules, ", "))
}

func randomRule(r *rand.Rand) string {
	repos := pick(r, "*", "*", "team/*", "*/app", pick(r, repositories()...))
	tags := pick(r, `tags: ["*"]`, `tags: ["build-*"]`, `tags: ["pr-*", "nightly"]`, `tags: ["v*"]`, `tags: ["[^v]*"]`,
		`tagRegex: "build-[0-9]*[02468]"`, `semver: ">=1 <2"`)
	newest := fmt.Sprint("mostRecentlyPushedCount: ", 1+r.IntN(4))
	keep := pick(r, newest, newest, newest, newest+", pushedWithin: 1ms", "pushedWithin: 1ms", "pulledWithin: 1ms",
		"pushedWithin: 30d", "")
	return fmt.Sprintf("{repositories: [%q], %s, keep: {%s}}", repos, tags, keep)
}
