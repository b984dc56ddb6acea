package imageset_test

import (
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/airgap/imageset"
)

const (
	webService = "services:\n  web:\n    image: r.test/web\n    "
	imageUnit  = "[Image]\nImage=r.test/web\n"
	webUnit    = containerImage + "r.test/web\n"
)

// onARM reads the files for machines with linux/arm/v7.
func onARM(t *testing.T, paths ...string) *imageset.File {
	t.Helper()
	f := joined(t, paths...)
	f.Platforms = []bundle.Platform{{OS: "linux", Architecture: "arm", Variant: "v7"}}
	return f
}

func TestAServiceNamesItsPlatform(t *testing.T) {
	t.Chdir(projectWith(t, map[string]string{
		".env":           "ARCH=amd64\n",
		"common.yaml":    "services: {base: {extends: root}, root: {platform: 'linux/${ARCH}'}, bare: {}}",
		"plain.yaml":     webService + "platform: linux/x86_64",
		"variable.yaml":  webService + "platform: linux/${ARCH}",
		"default.yaml":   webService + "platform: ${UNSET:-linux/386}",
		"empty.yaml":     webService + "platform: ${UNSET:-}",
		"system.yaml":    webService + "platform: linux",
		"build.yaml":     webService + "build: {context: ., platforms: [linux/amd64]}",
		"extends.yaml":   webService + "extends: {file: common.yaml, service: base}",
		"bare.yaml":      webService + "extends: {file: common.yaml, service: bare}",
		"shared.yaml":    webService + "platform: linux/amd64\n  job: {image: r.test/web}",
		"override.yaml":  "services: {web: {platform: linux/s390x}}",
		"arch.image":     imageUnit + "Arch=aarch64",
		"all.image":      imageUnit + "OS=windows\nArch=amd64\nVariant=v3",
		"variant.image":  imageUnit + "Variant=v6",
		"args.image":     imageUnit + "PodmanArgs=--os linux --arch=arm64",
		"args.container": webUnit + "PodmanArgs=--memory 1g \\\n  --platform \"linux/amd64\"",
		"uses.container": containerImage + "arch.image",
		"mount.container": containerImage + "r.test/other\nPodmanArgs=--arch amd64\n" +
			"Mount=type=image,source=r.test/web,target=/a",
	}))

	for paths, want := range map[string]string{
		"plain.yaml": "linux/amd64", "variable.yaml": "linux/amd64", "default.yaml": "linux/386",
		"empty.yaml": "linux/arm/v7", "system.yaml": "linux/arm/v7", "build.yaml": "linux/arm/v7",
		"extends.yaml": "linux/amd64", "bare.yaml": "linux/arm/v7", "shared.yaml": "linux/amd64 linux/arm/v7",
		"build.yaml override.yaml": "linux/arm/v7 linux/s390x",

		"arch.image": "linux/arm64", "all.image": "windows/amd64/v3", "variant.image": "linux/arm/v6",
		"args.image": "linux/arm64", "args.container": "linux/amd64", "uses.container": "linux/arm64",
		"mount.container": "linux/arm/v7",
	} {
		f := onARM(t, strings.Fields(paths)...)
		if got := strings.Join(f.Needed("r.test/web", nil).Platforms, " "); got != want {
			t.Errorf("%s: the image is needed for %s, want %s", paths, got, want)
		}

		set, err := f.Images(t.Context(), nil)
		if err != nil || len(set.Notes) > 0 {
			t.Fatalf("%s: %+v, %v", paths, set, err)
		}
		carried := slices.Concat(f.Platforms, set.Also("r.test/web"))
		for name := range strings.FieldsSeq(want) {
			if p, _ := bundle.ParsePlatform(name); !slices.Contains(carried, p) {
				t.Errorf("%s: a bundle has %v, want %s", paths, carried, name)
			}
		}
	}
}

func TestTheDefaultPlatformOfAProjectCountsToo(t *testing.T) {
	t.Chdir(projectWith(t, map[string]string{".env": "DOCKER_DEFAULT_PLATFORM=linux/amd64", "compose.yaml": webService}))
	got := onARM(t, "compose.yaml").Needed("r.test/web", nil).Platforms
	if !slices.Equal(got, []string{"linux/amd64", "linux/arm/v7"}) {
		t.Errorf("the image is needed for %q", got)
	}
}

func TestTheDefaultPlatformOfTheShellDoesNotCount(t *testing.T) {
	t.Chdir(projectWith(t, map[string]string{"compose.yaml": webService}))
	reader := newReader()
	reader.Env = func(name string) (string, bool) {
		value, set := map[string]string{"DOCKER_DEFAULT_PLATFORM": "linux/amd64"}[name]
		return value, set
	}
	f := joinedBy(t, reader, "compose.yaml")
	f.Platforms = []bundle.Platform{{OS: "linux", Architecture: "arm64"}}
	if got := f.Needed("r.test/web", nil).Platforms; !slices.Equal(got, []string{"linux/arm64"}) {
		t.Errorf("the image is needed for %q", got)
	}
}

func TestAnUnknownPlatformMattersOnlyIfPlatformsAreSelected(t *testing.T) {
	files := map[string]string{
		"unset.yaml":     webService + "platform: ${UNSET}",
		"absent.yaml":    webService + "extends: {file: nowhere.yaml, service: base}",
		"loop.yaml":      webService + "extends: web",
		"args.container": webUnit + "PodmanArgs=--platform=${PLATFORM}",
		"several.txt":    imageUnit + "Arch=arm64\n" + imageUnit + "Arch=amd64\n",
	}
	t.Chdir(projectWith(t, files))

	for path := range files {
		for want, f := range []*imageset.File{joined(t, path), onARM(t, path)} {
			set, err := f.Images(t.Context(), nil)
			if err != nil {
				t.Fatal(err)
			}
			needs, err := f.Needs(t.Context(), nil, nil)
			if err != nil || len(set.Notes) != want || !slices.Equal(needs.Notes, set.Notes) {
				t.Errorf("%s for %v: the notes are %q and %q, want %d; %v", path, f.Platforms, set.Notes, needs.Notes, want, err)
			}
		}
	}
}
