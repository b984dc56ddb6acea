package main

import (
	"os"
	"regexp"
	"testing"
)

func TestPausesStandAtGoroutinesLocksAndWritesOfTheLog(t *testing.T) {
	const marked = `package a<import>

func (s *store) StoreLogs() {<pause>
	<pause>s.mu.Lock()
	defer s.mu.Unlock()
	go func() {<pause> <pause>s.mu.RLock() }()
	s.group.Go(func() {<pause>})
	s.each(func() {})
}
`
	t.Chdir(t.TempDir())
	if err := os.WriteFile("a.go", regexp.MustCompile(`<\w+>`).ReplaceAll([]byte(marked), nil), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := writeOverlay("out", "a.go"); err != nil {
		t.Fatal(err)
	}

	got, err := os.ReadFile("out/a.go.txt")
	if err != nil {
		t.Fatal(err)
	}
	got = regexp.MustCompile(`stresspause\.At\(\d+\); `).ReplaceAll(got, []byte("<pause>"))
	got = regexp.MustCompile(importPause).ReplaceAll(got, []byte("<import>"))
	if string(got) != marked {
		t.Errorf("got:\n%s\nwant:\n%s", got, marked)
	}
}
