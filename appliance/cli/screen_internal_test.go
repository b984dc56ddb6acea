package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/daemon"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/screen"
)

// evil is a name that would clear the screen, set the window title, reverse the text, and add a row to a table.
const evil = "a\x1b[2J\x1b]0;x\a\u202eb\u009b1m\nc\td\x7f"

func TestTextOfOthersCommandsNoTerminal(t *testing.T) {
	for _, format := range []string{"table", "json", "yaml"} {
		var out, told bytes.Buffer
		app := &cli.App{
			Name: "test", Writer: screen.New(&out), ErrWriter: screen.New(&told), Flags: []cli.Flag{cmdutil.OutputFlag()},
			Action: func(c *cli.Context) error {
				daemon.NewLogger(c.App.ErrWriter, format, slog.LevelInfo).Info(evil, "tag", evil)
				daemon.NewLogger(c.App.ErrWriter, "text", slog.LevelInfo).Info(evil, "tag", evil)
				cmdutil.NewMeter(c, evil).Show(1, 2)
				return errors.Join(cmdutil.ReportLeftOut(c, []string{evil}),
					cmdutil.Show(c, map[string]string{"tag": evil}, func(w io.Writer) { cmdutil.Row(w, "TAG", evil, "END") }))
			},
		}
		if err := app.Run([]string{"test", "--output", format}); !errors.Is(err, cmdutil.ErrFound) {
			t.Fatal(err)
		}
		for what, text := range map[string]string{"output": out.String(), "told": told.String()} {
			if text == "" || plain.Visible(text) != text {
				t.Errorf("%s as %s has control characters: %q", what, format, text)
			}
		}
		if format == "table" && strings.Count(out.String(), "\n") != 1 {
			t.Errorf("a cell is more than one row: %q", &out)
		}
		var got map[string]string
		if format == "json" && (json.Unmarshal(out.Bytes(), &got) != nil || got["tag"] != evil) {
			t.Errorf("JSON is not exact: %s", &out)
		}
	}
}

func TestErrorsOfOtherRegistriesAreText(t *testing.T) {
	far := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		_ = json.NewEncoder(w).Encode(map[string]any{"errors": []any{map[string]string{"code": "DENIED", "message": evil}}})
	}))
	defer far.Close()
	host := strings.TrimPrefix(far.URL, "http://")
	var out, told bytes.Buffer
	code := Run(t.Context(), []string{
		"skerry", "bundle", "create", t.TempDir(), host + "/team/app:1", "--insecure", host, "--data", t.TempDir(),
	}, &out, &told)
	if text := told.String(); code != exitFail || plain.Visible(text) != text || !strings.Contains(text, host) {
		t.Errorf("exit code %d, %q", code, text)
	}
}
