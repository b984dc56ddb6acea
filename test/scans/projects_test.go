//go:build scans

package scans

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A project is a directory in which a package manager works without a network.
type project struct {
	t         *testing.T
	dir, home string
}

func newProject(t *testing.T, sources map[string]string) project {
	t.Helper()
	p := project{t, t.TempDir(), t.TempDir()}
	for name, text := range sources {
		file := filepath.Join(p.dir, name)
		check(t, os.MkdirAll(filepath.Dir(file), 0o755))
		check(t, os.WriteFile(file, []byte(text), 0o644))
	}
	return p
}

func (p project) run(program string, args ...string) {
	p.t.Helper()
	cmd := exec.CommandContext(p.t.Context(), program, args...)
	cmd.Dir = p.dir
	cmd.Env = append(os.Environ(), "HOME="+p.home, "COMPOSER_DISABLE_NETWORK=1", "COMPOSER_ALLOW_SUPERUSER=1",
		"DOTNET_CLI_TELEMETRY_OPTOUT=1", "DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=true",
		"DOTNET_GENERATE_ASPNET_CERTIFICATE=false", "DOTNET_NUGET_SIGNATURE_VERIFICATION=false",
		"DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		p.t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
}

// dotNetLists returns the files *.deps.json in a directory of the installed .NET.
func dotNetLists(t *testing.T, dir string) (all files) {
	t.Helper()
	program, err := exec.LookPath("dotnet")
	check(t, err)
	root := filepath.Dir(program)
	check(t, filepath.WalkDir(filepath.Join(root, dir), func(name string, _ os.DirEntry, err error) error {
		if strings.HasSuffix(name, ".deps.json") {
			all = append(all, tree(t, name, "usr/share/dotnet"+strings.TrimPrefix(name, root))...)
		}
		return err
	}))
	return all
}

// dotNetProjects returns the names of the code that the authors of an image have built. Trivy matches these names as if
// they came from NuGet.
func dotNetProjects(layers []files) map[string]bool {
	projects := map[string]bool{}
	for _, f := range slices.Concat(layers...) {
		var deps struct {
			Libraries map[string]struct{ Type string }
		}
		if !strings.HasSuffix(f.Name, ".deps.json") || json.Unmarshal([]byte(f.Content), &deps) != nil {
			continue
		}
		for key, library := range deps.Libraries {
			if name, _, _ := strings.Cut(key, "/"); library.Type == "project" {
				projects[name] = true
			}
		}
	}
	return projects
}

// dotNetProgram publishes a program. It uses FSharp.Core, because the SDK includes that package.
func dotNetProgram(t *testing.T) files {
	t.Helper()
	p := newProject(t, map[string]string{
		"nuget.config": `<configuration><packageSources><clear/></packageSources></configuration>`,
		"Shop.cs":      `System.Console.WriteLine(typeof(Microsoft.FSharp.Core.Unit));`,
		"Shop.csproj": `<Project Sdk="Microsoft.NET.Sdk">
			<PropertyGroup>
				<OutputType>Exe</OutputType>
				<TargetFramework>net10.0</TargetFramework>
				<NuGetAudit>false</NuGetAudit>
				<RestoreSources>$(MSBuildToolsPath)/FSharp/library-packs</RestoreSources>
			</PropertyGroup>
			<ItemGroup><PackageReference Include="FSharp.Core" Version="*"/></ItemGroup>
		</Project>`,
	})
	p.run("dotnet", "publish", "--disable-build-servers", "--output", "out")
	return tree(t, filepath.Join(p.dir, "out"), "app")
}

// composerProject installs a project. Its lock file and its packages are in different layers.
func composerProject(t *testing.T) []files {
	t.Helper()
	p := newProject(t, map[string]string{
		"composer.json": `{"require": {"shop/http": "*", "shop/next": "dev-main"}, "require-dev": {"shop/test": "*"},
			"repositories": [{"type": "path", "url": "lib/*", "options": {"symlink": false}}, {"packagist": false}]}`,
		"lib/http/composer.json": `{"name": "shop/http", "version": "v1.8.2", "require": {"shop/uri": "*"}}`,
		"lib/http/composer.lock": `{"packages": []}`,
		"lib/uri/composer.json":  `{"name": "shop/uri", "version": "2.0.1.3"}`,
		"lib/test/composer.json": `{"name": "shop/test", "version": "3.1.0"}`,
		"lib/next/composer.json": `{"name": "shop/next", "version": "dev-main"}`,
	})
	p.run("composer", "install", "--no-interaction")
	copied := func(name string) files { return tree(t, filepath.Join(p.dir, name), "srv/"+name) }
	return []files{slices.Concat(copied("composer.json"), copied("composer.lock")), copied("vendor")}
}
