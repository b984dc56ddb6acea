package settings_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"skerry.dev/skerry/appliance/daemon/settings"
)

func TestThresholdsStayBelowThoseOfKubelet(t *testing.T) {
	const pod = "127.0.0.1"
	for _, c := range []struct{ apiServer, file, want string }{
		{pod, "data: /", "70 75 80 83 true"},
		{"", "data: /", "75 80 90 95 false"},
		{pod, "data: /proc", "75 80 90 95 false"},
		{pod, "data: /\ndisk-soft: 78", "70 78 80 83 true"},
		{pod, "data: /\ndisk-high: 82", "70 75 82 83 true"},
		{pod, "data: /\ndisk-soft: 85", "75 85 90 95 false"},
		{pod, "data: /\ndisk-high: 90", "75 80 90 95 false"},
	} {
		t.Setenv("KUBERNETES_SERVICE_HOST", c.apiServer)
		file := filepath.Join(t.TempDir(), "skerry.yaml")
		if err := os.WriteFile(file, []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		conf, err := settings.Load(settings.Sources{File: file})
		v := conf.Values
		got := fmt.Sprint(v.DiskLow, v.DiskSoft, v.DiskHigh, v.DiskCritical, v.DiskShared)
		if err != nil || got != c.want {
			t.Errorf("%+v: got %s, %v", c, got, err)
		}
	}
}
