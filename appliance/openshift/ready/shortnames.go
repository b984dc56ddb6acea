package ready

import (
	"fmt"
	"maps"
	"slices"

	"skerry.dev/skerry/appliance/api"
)

// The registry answers a GET of REGISTRY/team/app from docker.io/team/app, but not a HEAD, because a pushing client
// would then skip its upload. containerd begins each pull with a HEAD.

// recordShortName remembers an image whose name has this registry's host, but not the repository that has the image.
func (k *readinessCheck) recordShortName(i image, f lookupResult) {
	if f.why == "" && i.host != "" && i.path != string(f.repo) && k.Ours(i.host) {
		k.shortNames[i.repository()] = i.host + "/" + string(f.repo)
	}
}

// warnOfShortNames adds one note for all recorded names.
func (k *readinessCheck) warnOfShortNames() {
	names := slices.Sorted(maps.Keys(k.shortNames))
	if len(names) == 0 {
		return
	}
	k.addNote(fmt.Sprintf("%scontainerd and some other clients cannot pull %s: write the full name, such as %s; "+
		"for images, you can also keep the original names, and run skerry node-config",
		api.WarningNote, listFirstNames(names), k.shortNames[names[0]]))
}
