package cli_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"skerry.dev/skerry/appliance/cli"
	"skerry.dev/skerry/test/rounds"
	"skerry.dev/skerry/test/skerry"
)

// The test binary acts as skerry if a script calls it by one of these names.
func TestMain(m *testing.M) {
	skerry.UseDisk()
	run := func() { os.Exit(cli.Main()) }
	testscript.Main(isolated{m}, map[string]func(){"skerry": run, "skerry-credential-provider": run})
}

// isolated isolates only the process that runs the tests. As skerry, the test binary keeps the variables of its caller.
type isolated struct{ *testing.M }

func (m isolated) Run() int {
	skerry.Isolate()
	return m.M.Run()
}

// TestScripts runs the real program instead of the test binary. Only make all-rounds starts a process for every
// command.
func TestScripts(t *testing.T) {
	t.Setenv("PATH", callable(t, skerry.Binary(t))+string(filepath.ListSeparator)+os.Getenv("PATH"))
	p := testscript.Params{
		Dir: "testdata",
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"exits":     exits,
			"serving":   serving,
			"push":      push,
			"pull":      pullManifest,
			"json":      printsJSON,
			"uncomment": uncomment,
			"wide":      wide,
			"guide":     guide,

			"fingerprint": fingerprint,
			"gone":        gone,
			"selfsigned":  selfSigned,

			"mirrored": mirrored,
			"leads":    leads,
		},
		Setup:               isolateScript,
		RequireExplicitExec: true,
	}
	if inProcess := rounds.Of(true, false); inProcess {
		p = withCalls(t, p)
	}
	testscript.Run(t, p)
}

// isolateScript keeps a script away from the files of this machine and of other scripts.
func isolateScript(e *testscript.Env) error {
	e.Setenv("GORACE", os.Getenv("GORACE"))
	e.Setenv("SKERRY_CONFIG", os.DevNull)              // this machine may have a registry of its own
	e.Setenv("HOME", filepath.Join(e.WorkDir, "home")) // the default does not exist, but root could create it
	return nil
}

// callable returns a directory with links to program under all names of skerry.
func callable(t *testing.T, program string) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"skerry", "skerry-credential-provider"} {
		if err := os.Symlink(program, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
