package resource_test

import (
	"slices"
	"testing"

	"skerry.dev/skerry/kube/resource"
)

func TestWindowsHaveALineEach(t *testing.T) {
	const hour = 60
	got, err := resource.ReadWindows([]string{"Sat Sun 06:00-22:00", "Fri 22:00-06:00"})
	want := []resource.Window{
		{From: 6 * hour, For: 16 * hour},
		{From: (6*24 + 6) * hour, For: 16 * hour},
		{From: (5*24 + 22) * hour, For: 8 * hour},
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("windows %v, want %v; error %v", got, want, err)
	}
	for _, line := range []string{
		"", "Sat", "22:00", "22:00-", "22-6", "22:00-25:00", "Sat- 06:00-22:00", "s 06:00-22:00",
	} {
		if _, err := resource.ReadWindows([]string{line}); err == nil {
			t.Errorf("%q was accepted", line)
		}
	}
}
