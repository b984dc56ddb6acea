package cmdutil

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
)

func TestALongTableFitsATerminalLikeAnyTable(t *testing.T) {
	rows := [][]string{{"IMAGE", "RESULT", "WHY"}}
	for n := range 5001 {
		why := strings.Repeat("größer ", n%4) + "than " + digest.FromString("image").String()
		rows = append(rows, []string{fmt.Sprint("team/app:", n), "stays", why})
	}
	var cells strings.Builder
	for _, row := range rows {
		cells.WriteString(strings.Join(row, "\t") + "\n")
	}

	// The table has 122 columns with whole digests, and 63 with short ones. Below 39, there is no room to wrap.
	for _, width := range []int{122, 121, 63, 62, 39, 38} {
		var got strings.Builder
		if err := writeLongTable(&got, slices.Values(rows), width); err != nil {
			t.Fatal(err)
		}
		if want := LayOut(cells.String(), width); got.String() != want {
			t.Errorf("in %d columns, the table looks like\n%.500s\nwant\n%.500s", width, got.String(), want)
		}
	}
}
