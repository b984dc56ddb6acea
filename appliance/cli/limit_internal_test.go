package cli

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain"
)

func TestInputIsLimited(t *testing.T) {
	dir := t.TempDir()
	large, aliases := filepath.Join(dir, "large"), filepath.Join(dir, "aliases")
	repeats := "a: &a " + strings.Repeat("x", 100_000) + "\nb: [" + strings.Repeat("*a,", 50) + "]"
	err := errors.Join(os.WriteFile(large, make([]byte, 1<<20+1), 0o600), os.WriteFile(aliases, []byte(repeats), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("SKERRY_CONTEXTS", aliases)
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	flags.String("patch", repeats, "")
	flags.String("type", "merge", "")
	c := cli.NewContext(&cli.App{Reader: strings.NewReader(strings.Repeat("#", plain.FileBytesMax+1))}, flags, nil)
	second := func(_ any, err error) error { return err }
	for name, err := range map[string]error{
		"standard input": second(cmdutil.ReadFile(c, "-")),
		"a value":        second(readValue(large)),
		"a password":     second(readSecret(strings.NewReader(strings.Repeat("x", secretMax+1)))),
		"an object":      second(applyOne(c, nil, make([]byte, 1<<20+1), true)),
		"a patch":        second(readPatch(c)),
		"the contexts":   second(cmdutil.ReadContexts()),
	} {
		if err == nil || !strings.Contains(err.Error(), "limit") {
			t.Errorf("%s: %.200v", name, err)
		}
	}
}

// FuzzArguments checks that the parsers return only parts of their input, and that a token expires in the future or
// never.
func FuzzArguments(f *testing.F) {
	for _, seed := range []string{"team/app@sha256:0a1b", "team/app@0a1b", "team/app:v1", "@", "never", "90d", "a\r\nb"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		repo, hash, short := cutShort(text)
		if short && (!strings.HasPrefix(text, repo+"@") || !strings.HasSuffix(text, hash)) {
			t.Errorf("the repository is %q, and the hash %q", repo, hash)
		}
		if repo, _, err := cutImage(text); err == nil && strings.Contains(repo, "@") {
			t.Errorf("the repository is %q", repo)
		}
		now := time.Unix(1e9, 0)
		if end, err := parseExpires(text, "never", now, plain.Age); err == nil && !end.After(now) && text != "never" {
			t.Errorf("a token ends at %s", end)
		}
		secret, err := readSecret(strings.NewReader(text))
		if err == nil && (secret == "" || strings.Contains(secret, "\n")) {
			t.Errorf("the password is %q", secret)
		}
	})
}
