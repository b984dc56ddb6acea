package olm_test

import (
	"io"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/oci/olm"
)

func TestVersionsWithoutAnUpdateAreStranded(t *testing.T) {
	read := func(channel, entries string) olm.Catalog {
		text := `{"schema":"olm.channel","package":"a","name":"` + channel + `","entries":[` + entries + `]}`
		for name, version := range map[string]string{"nine": "1.9.0-202501", "ten": "1.10.0"} {
			text += `{"schema":"olm.bundle","package":"a","name":"` + name +
				`","properties":[{"type":"olm.package","value":{"version":"` + version + `"}}]}`
		}
		all, err := olm.Packages(func(each func(string, io.Reader) error) error {
			return each("configs/a.json", strings.NewReader(text))
		})
		if err != nil {
			t.Fatal(err)
		}
		return all
	}
	old := read("stable", `{"name":"ten"},{"name":"nine"}`)
	for _, c := range []struct{ channel, entries, want string }{
		{"stable", `{"name":"new"}`, "1.9.0-202501 1.10.0"},
		{"stable", `{"name":"ten","replaces":"nine"}`, ""},
		{"stable", `{"name":"new","skips":["nine"]}`, "1.10.0"},
		{"stable", `{"name":"new","skipRange":">=1.0.0 <2.0.0"}`, ""},
		{"stable", `{"name":"new","skipRange":">=1.9.0 <2.0.0"}`, "1.9.0-202501"},
		{"stable", `{"name":"ten","skipRange":"invalid"}`, "1.9.0-202501"},
		{"stable-2", `{"name":"new","replaces":"ten"}`, "1.9.0-202501"},
	} {
		var stranded []string
		for _, o := range old.Offers()["a"]["stable"] {
			if read(c.channel, c.entries).Obstacle(olm.Subscription{Package: "a", Installed: o}) != olm.NoObstacle {
				stranded = append(stranded, o.Version)
			}
		}
		if got := strings.Join(stranded, " "); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestOnlySelectedPackagesKeepRelatedImages(t *testing.T) {
	var text strings.Builder
	for _, name := range []string{"selected", "other"} {
		text.WriteString(`{"schema":"olm.channel","package":"` + name + `","name":"stable","entries":[{"name":"one"}]}` +
			`{"schema":"olm.bundle","package":"` + name + `","name":"one","image":"bundle",` +
			`"relatedImages":[{"image":"operator"}],"properties":[{"type":"olm.package","value":{"version":"1.0.0"}}]}`)
	}
	all, err := olm.Packages(func(each func(string, io.Reader) error) error {
		return each("configs/a.json", strings.NewReader(text.String()))
	}, "selected")
	if err != nil {
		t.Fatal(err)
	}

	for name, want := range map[string]int{"selected": 1, "other": 0} {
		b, _ := all.Newest(olm.Subscription{Package: name})
		if b.Image != "bundle" || len(b.Related) != want || len(b.Deployed) != want {
			t.Errorf("%s: got %+v, want %d related images", name, b, want)
		}
	}
}
