package nodeconfig

import (
	"slices"
	"strings"
)

// fallbackNotes says what [Upstream.NoFallback] costs, and what the files of a runtime cannot prevent.
func (s Site) fallbackNotes(r Runtime) (notes []string) {
	var registries []string
	for _, u := range s.Upstreams {
		if u.NoFallback && !slices.Contains(registries, u.Registry) {
			registries = append(registries, u.Registry)
		}
	}
	if len(registries) == 0 {
		return nil
	}
	names := strings.Join(registries, ", ")
	switch r {
	case Docker:
		notes = append(notes, "docker's classic image store still pulls denied images from the upstream: "+
			"use the containerd image store, or block "+names+" in a firewall")
	case K3s, RKE2:
		note := string(r) + " still pulls denied images from the upstream: start it with --disable-default-registry-endpoint"
		if !s.Named {
			note += ", which also applies to registries that have no cache here"
		}
		notes = append(notes, note)
	case OpenShift:
		if rules, _ := s.releaseRules(); len(rules) > 0 {
			notes = append(notes, "the rules for releases keep their fallback, because they must agree with those of "+
				"the installer: block "+names+" in a firewall")
		}
	case InstallConfig:
		notes = append(notes, "these fields still allow pulls of denied releases from the upstream: "+
			"block "+names+" in a firewall")
	default:
	}
	if r != InstallConfig {
		notes = append(notes, "--no-fallback also stops "+r.blockedJobs()+" for "+names+": "+
			"leave it out where you need these")
	}
	return append(notes,
		"without the fallback, pulls from "+names+" fail while this registry is down or lacks the image, "+
			"and without credentials for a private cache: if Skerry's own image is among them, keep it on the machines",
		"other registries keep their fallback: run this again after you add an upstream")
}

// blockedJobs returns what a runtime can no longer do with a closed upstream, apart from pulls.
func (r Runtime) blockedJobs() string {
	switch r {
	case Podman:
		return "pushes, logins, skopeo inspect and tag lists (also patterns of skerry bundle create)"
	case OpenShift:
		return "pushes of builds, logins on the nodes, and possibly oc import-image"
	default:
		return "pushes through containerd"
	}
}
