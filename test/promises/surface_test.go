package promises_test

import (
	"bytes"
	"flag"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli"
	"skerry.dev/skerry/kube/resource"
)

var update = flag.Bool("update", false, "add to surface.txt what is new; never remove a line")

const surfaceFile = "surface.txt"

// Whatever a release has had, by name, every later program must have: commands, flags, settings, variables, fields of
// objects, routes, metrics and exit codes.
func TestNothingIsTakenAway(t *testing.T) {
	b, err := os.ReadFile(surfaceFile)
	if err != nil {
		t.Fatal(err)
	}
	released := strings.Split(strings.TrimSpace(string(b)), "\n")
	if len(released) < 600 {
		t.Fatalf("%s has only %d lines", surfaceFile, len(released))
	}
	present := surface(t, released)
	for _, line := range released {
		if !slices.Contains(present, line) {
			t.Errorf("the program has no longer: %s", line)
		}
	}
	if !*update {
		return
	}
	all := append(released, present...)
	slices.Sort(all)
	text := strings.Join(slices.Compact(all), "\n") + "\n"
	if err := os.WriteFile(surfaceFile, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// surface returns a line for each thing of the program that users may name.
func surface(t *testing.T, released []string) []string {
	t.Helper()
	reference, err := os.ReadFile("../../appliance/doc/reference.md")
	if err != nil {
		t.Fatal(err)
	}
	settings := printed(t, "config", "reference", "-o", "markdown")
	all := slices.Concat(commands(t), tables(settings), tables(string(reference)), kinds(), routes(t, released))
	for _, kind := range []string{"command", "flag", "setting", "object", "kind", "metric", "exit code", "route"} {
		if !slices.ContainsFunc(all, func(line string) bool { return strings.HasPrefix(line, kind+" ") }) {
			t.Fatalf("no %s was found", kind)
		}
	}
	return all
}

// commands returns the commands in the manual page, and their flags. The page lacks only --help.
func commands(t *testing.T) (all []string) {
	t.Helper()
	arguments := regexp.MustCompile(` ([A-Z[].*|[a-z]+ \|.*)$`)
	command := ""
	for line := range strings.Lines(strings.ReplaceAll(printed(t, "man"), `\-`, "-")) {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), ".SS "); ok {
			command = arguments.ReplaceAllString(strings.Trim(name, `"`), "")
			all = append(all, "command "+command)
			if strings.Contains(printed(t, append(strings.Fields(command)[1:], "--help")...), "--help, -h") {
				all = append(all, flags(command, "--help, -h")...)
			}
		}
		if names, ok := strings.CutPrefix(line, ".B -"); ok && command != "" {
			all = append(all, flags(command, "-"+names)...)
		}
	}
	return all
}

// flags returns the flags at the beginning of a line such as "--output, -o FORMAT".
func flags(command, line string) (all []string) {
	for name := range strings.SplitSeq(strings.TrimSpace(line), ", ") {
		if name, _, _ = strings.Cut(strings.TrimSuffix(name, ","), " "); strings.HasPrefix(name, "-") {
			all = append(all, "flag "+command+" "+name)
		}
	}
	return all
}

// printed returns what a command prints.
func printed(t *testing.T, args ...string) string {
	t.Helper()
	var stdout, stderr bytes.Buffer
	if code := cli.Run(t.Context(), append([]string{"skerry"}, args...), &stdout, &stderr); code != 0 {
		t.Fatalf("skerry %s: exit code %d: %s", strings.Join(args, " "), code, &stderr)
	}
	return stdout.String()
}

// tables returns the settings, fields, metrics and exit codes in the tables of the reference. Tests beside the code
// make sure that the tables are complete.
func tables(reference string) (all []string) {
	columns := ""
	for line := range strings.Lines(reference) {
		cells := strings.Split(strings.Trim(strings.TrimSpace(line), "|"), " | ")
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		words := regexp.MustCompile("`([^`]+)`")
		switch {
		case !strings.HasPrefix(line, "|"):
			columns = ""
		case columns == "":
			columns = cells[0]
		case strings.HasPrefix(line, "|--"):
		case columns == "Key" && len(cells) == 6:
			all = append(all, "setting "+strings.ReplaceAll(strings.Join(cells[:3], " "), "`", ""))
		case columns == "Object" && len(cells) == 3:
			for _, field := range words.FindAllStringSubmatch(cells[1], -1) {
				all = append(all, "object "+cells[0]+" "+field[1])
			}
		case columns == "Metric" && len(cells) == 4:
			metric := "metric " + strings.Trim(cells[0], "`")
			all = append(all, metric+" "+cells[1])
			for label := range strings.SplitSeq(cells[2], "; ") {
				name, values, _ := strings.Cut(strings.ReplaceAll(label, "`", ""), ": ")
				for value := range strings.SplitSeq(values, ", ") {
					if name != "" {
						all = append(all, strings.TrimSuffix(metric+" "+name+"="+value, "="))
					}
				}
			}
		case columns == "Code" && len(cells) == 2:
			all = append(all, "exit code "+cells[0])
		}
	}
	return all
}

// kinds returns the kinds of configuration objects with the names that commands take.
func kinds() (all []string) {
	for _, k := range slices.Concat(resource.Kinds(), resource.Views()) {
		all = append(all, "kind "+k.Short+" "+k.APIVersion()+" "+k.Name)
	}
	return all
}

// routes returns the patterns that the control API serves, of those that are released or in its sources.
func routes(t *testing.T, released []string) (all []string) {
	t.Helper()
	patterns := constants(t, "../../appliance/api", regexp.MustCompile("^[A-Z]+ /"))
	for _, k := range resource.Kinds() {
		patterns = append(patterns, "GET "+k.Path(), "GET "+k.Path()+"/{name}")
	}
	for _, line := range released {
		if pattern, ok := strings.CutPrefix(line, "route "); ok {
			patterns = append(patterns, pattern)
		}
	}
	unused := struct{ api.Operator }{} // no request is served
	mux, ok := api.Handler(api.Config{Operator: unused}).(*http.ServeMux)
	if !ok {
		t.Fatal("the control API is no http.ServeMux")
	}
	for _, pattern := range patterns {
		method, path, ok := strings.Cut(pattern, " ")
		if !ok {
			t.Fatalf("%q has no method", pattern)
		}
		path = regexp.MustCompile(`{[a-z.]+}`).ReplaceAllString(path, "x")
		if _, serves := mux.Handler(httptest.NewRequest(method, path, nil)); serves == pattern {
			all = append(all, "route "+pattern)
		}
	}
	return all
}

// sources parses the package in dir, without its tests.
func sources(t *testing.T, fset *token.FileSet, dir string) (files []*ast.File) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(fset, name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return files
}

// constants returns the constant strings in the package in dir that match a pattern.
func constants(t *testing.T, dir string, pattern *regexp.Regexp) (all []string) {
	t.Helper()
	fset := token.NewFileSet()
	files := sources(t, fset, dir)
	// Imports stay unresolved. The patterns need only constants of the package itself.
	info := types.Info{Types: map[ast.Expr]types.TypeAndValue{}}
	check := types.Config{Error: func(error) {}}
	_, _ = check.Check(dir, fset, files, &info)
	for _, v := range info.Types {
		if v.Value != nil && v.Value.Kind() == constant.String && pattern.MatchString(constant.StringVal(v.Value)) {
			all = append(all, constant.StringVal(v.Value))
		}
	}
	return all
}
