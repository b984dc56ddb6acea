package node_test

import (
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

func TestAScannerWaitsForAllNodesToKnowIt(t *testing.T) {
	t.Parallel()
	a, client := startJoinable(t, appliance.Config{})
	older := meta.Node{Server: "old", Name: "old", Address: "127.0.0.1:1", Role: meta.RoleFull, Level: 11}
	if _, err := a.Parts().Meta.PutNode(t.Context(), older, ""); err != nil {
		t.Fatal(err)
	}
	_, err := client.ApplyObject(t.Context(), api.ApplyRequest{Document: idleScanner})
	wantStatus(t, http.StatusConflict, err)
	if !strings.Contains(err.Error(), "upgrade old") {
		t.Error(err)
	}
}

// A node of 1.4.0 would serve every image.
func TestAGateWaitsForAllNodesToKnowIt(t *testing.T) {
	t.Parallel()
	a, client := startJoinable(t, appliance.Config{})
	older := meta.Node{Server: "old", Name: "old", Address: "127.0.0.1:1", Role: meta.RoleFull, Level: 14}
	if _, err := a.Parts().Meta.PutNode(t.Context(), older, ""); err != nil {
		t.Fatal(err)
	}
	const scanner = "apiVersion: skerry.dev/v1\nkind: Scanner\nmetadata: {name: cluster}\n" +
		"spec: {database: 'db:2', gate: {repositories: [prod/*], failOn: high}}"
	_, err := client.ApplyObject(t.Context(), api.ApplyRequest{Document: scanner})
	wantStatus(t, http.StatusConflict, err)
}
