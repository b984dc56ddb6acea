package auth

import (
	"reflect"

	"skerry.dev/skerry/meta"
)

// Compiled reports whether the current policy equals the policy that is compiled from all.
func (a *Authority) Compiled(all meta.Access) bool {
	p, err := a.currentPolicy()
	if err != nil {
		return false
	}
	want := compile(p.generation, all, KubernetesUser{})
	want.serial = p.serial
	for i, part := range p.accounts {
		if len(part)+len(want.accounts[i]) == 0 { // an empty map is as good as none
			want.accounts[i] = part
		}
	}
	return reflect.DeepEqual(p, want)
}
