//go:build !race

package access

import (
	"errors"
	"testing"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/fips/fipstest"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

func TestNoNodeGetsAHashThatItCannotReadInFIPSMode(t *testing.T) {
	t.Parallel()
	fipstest.Run(t, "only", func(t *testing.T) {
		a := &Control{Config: Config{Meta: metatest.Open(t)}}
		register := func(level uint16) error {
			_, err := a.Meta.PutNode(t.Context(), meta.Node{Server: "n2.disk", Name: "n2", Level: level}, "")
			return err
		}
		for _, level := range []uint16{11, 12} {
			if err := register(level); err != nil {
				t.Fatal(err)
			}
			if hash, err := a.hashPassword(t.Context(), "secret"); err != nil || auth.IsBcrypt(hash) != (level == 11) {
				t.Errorf("with a node of level %d: %q, %v", level, hash, err)
			}
		}
		if err := register(11); !errors.Is(err, meta.ErrLevel) {
			t.Errorf("an older node after the first PBKDF2 hash: %v", err)
		}
	})
}
