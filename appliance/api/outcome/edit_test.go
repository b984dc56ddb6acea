package outcome_test

import (
	"encoding/json"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api/outcome"
)

func TestAnEditFitsIntoASlot(t *testing.T) {
	long := strings.Repeat("<", 5000) // takes six bytes each in JSON
	e := outcome.Edit{Object: "configmap/a", Before: json.RawMessage(`"` + long + `"`)}
	for range 100 {
		e.Fields = append(e.Fields, outcome.Field{Path: long, From: long + "old", To: long + "new" + long})
	}

	e = e.Limited()
	text, err := json.Marshal(e)
	if err != nil || len(text) > 24<<10 || e.Before != nil || len(e.Fields)+e.MoreFields != 100 {
		t.Fatalf("%d bytes with %d and %d more fields (%v)", len(text), len(e.Fields), e.MoreFields, err)
	}
	if f := e.Fields[0]; !strings.Contains(f.From, "old") || !strings.Contains(f.To, "new") {
		t.Errorf("the values lack their difference: %+v", f)
	}
}
