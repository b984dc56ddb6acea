package console

import (
	"cmp"
	"testing"

	"skerry.dev/skerry/appliance/api/problem"
)

func TestAMessageForAFormNamesACommandOnlyIfNoPageHelps(t *testing.T) {
	for _, c := range [][2]string{
		{"there is no Secret a.b; run skerry secret create generic a.b --from-file key=FILE", ""},
		{"it is withdrawn; run skerry rollout withdraw --lift a@b", ""},
		{"a:1 has moved; to move it back, run: skerry tag revert a:1", ""},
		{"it matches no tag; push one, or run skerry rollout edit x", "it matches no tag; push one, or change the rollout x"},
		{"if it is lost, --force gives up these blobs", "if it is lost, skerry cluster remove can give up these blobs"},
		{"the site has joined; add --replace to revoke its credentials", "the site has joined"},
		{"it was disabled. Run skerry user edit --enable", "it was disabled"},
		{"a: hidden; skerry get prints it\nb: is needed; enter it", "a: hidden\nb: is needed; enter it"},
		{"it is full; run skerry disk to see why; try again later", "it is full; try again later"},
		{"it is invalid; choose another name than team/a--b", ""},
		{"it is absent; the repository skerry/app has no such tag", ""},
	} {
		message, want := c[0], cmp.Or(c[1], c[0])
		if got := withoutCommand(message); got != want {
			t.Errorf("%q becomes %q, want %q", message, got, want)
		}
	}
}

func TestEachRemedyInANoteGetsTheWordsOfTheConsole(t *testing.T) {
	for _, action := range problem.Actions() {
		remedy := action.For("shop")
		if got := withoutCommand(remedy.Text); got == remedy.Text || got != remedyWords(remedy) {
			t.Errorf("%s: %q becomes %q", action, remedy.Text, got)
		}
	}
}
