package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api/outcome"
)

// A new command must offer -o json, or have a row here. testdata/json.txtar checks the output.
func TestEveryCommandWithAResultOffersJSON(t *testing.T) {
	exempt := []string{
		"serve", "node-sync", // run until they are stopped
		"man", "options", "licenses", "explain", // documentation
		"completion", "config example", "kubeconfig", "credential-provider", // print a file in the format of its reader
		"trust", "node-config", // print or install such files
		"cluster recover", // a person must weigh the losses that it describes
	}
	walkCommands("", newApp(io.Discard, io.Discard).Commands, false, func(name string, c *cli.Command, _ bool) {
		offers := slices.ContainsFunc(c.Flags, func(f cli.Flag) bool {
			return slices.Equal(f.Names(), []string{"output", "o"}) && strings.Contains(f.String(), "json")
		})
		if name = strings.TrimSpace(name); !offers && len(c.Subcommands) == 0 && !slices.Contains(exempt, name) {
			t.Errorf("%s lacks -o json", name)
		}
	})
}

func TestUnfinishedWorkEndsWithCode3(t *testing.T) {
	t.Setenv("SKERRY_PASSWORD", "secret")
	for warning, want := range map[string]int{"only a remark": exitOK, "not finished: a part": exitFound} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			for i := range 20 { // more than a command keeps
				w.Header().Add(outcome.WarningHeader, strconv.Itoa(i))
			}
			w.Header().Add(outcome.WarningHeader, warning)
			w.Header().Set("Content-Type", "application/json")
			_, _ = io.WriteString(w, "{}")
		}))
		output, code := typed(t, "clock accept --username admin --server "+server.URL)
		server.Close()
		if code != want {
			t.Errorf("%s: exit code %d, want %d: %s", warning, code, want, output)
		}
	}
}
