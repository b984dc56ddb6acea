package setup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// An entry is a setting for one registry, in an object that all upstreams share.
type entry struct {
	what    string // for messages
	own     bool   // a Setup has stored it, and removal removes it
	removal edit   // without own, it only names the object
	command string // removes the entry, even after the deletion of the upstream
}

// entriesOf returns the entries that a new upstream of the registry called host would inherit.
func (s Setup) entriesOf(ctx context.Context, host string) ([]entry, error) {
	own, err := s.recorded(host)
	if err != nil {
		return nil, err
	}
	cas, err := s.caEntries(host)
	return slices.Concat(s.loginEntries(host, own), s.plainHTTPEntries(ctx, host, own), cas), err
}

func (s Setup) loginEntries(host string, own ownEntries) (all []entry) {
	removal := setLogin(host, "", "")
	if stored := s.fingerprint(host, own.Salt); stored != "" {
		all = append(all, entry{
			what: "the credentials of " + host, own: stored == own.Login, removal: removal,
			command: plain.Command("skerry", "upstream", "edit", host, "--anonymous"),
		})
	}

	if others, _ := s.logins(api.UpstreamSetup{Anonymous: true}, host); others.Covers(host) {
		all = append(all, entry{
			what: "the credentials for patterns or paths that match " + host, removal: removal,
			command: "skerry secret create docker-registry " + resource.PullSecret + " --from-file FILE --replace",
		})
	}
	return all
}

func (s Setup) plainHTTPEntries(ctx context.Context, host string, own ownEntries) []entry {
	if !s.isInsecure(host) {
		return nil
	}

	e := entry{
		what: "the permission for plain HTTP to " + host, own: own.PlainHTTP, removal: setInsecure(host, false),
		command: plain.Command("skerry", "upstream", "edit", host, "--plain-http=false"),
	}
	if _, err := s.apply(ctx, e.removal, true, ""); err != nil { // for example, a pattern covers the host
		e.own, e.command = false, "skerry edit image.config"
	}
	return []entry{e}
}

// caEntries returns the CAs of host. No deletion removes them, because they give no user access to images.
func (s Setup) caEntries(host string) (all []entry, err error) {
	configMap, err := s.trustedCAs()
	if err != nil || configMap == "" {
		return nil, err
	}
	data, err := s.Objects.ConfigMap(configMap)
	if err != nil && !errors.Is(err, meta.ErrNotFound) {
		return nil, err
	}

	for key := range data {
		if naming.IsCAKeyOf(key, host) {
			all = append(all, entry{
				what: "the CA of " + host, removal: edit{kind: resource.ConfigMapKind, name: configMap},
				command: plain.Command("skerry", "patch", "configmap", configMap, "-p", fmt.Sprintf("data: {%q: null}", key)),
			})
		}
	}
	return all, nil
}

// userOf names something that needs an entry after the deletion of u, or returns "".
func (s Setup) userOf(e entry, u resource.Upstream) (string, error) {
	effective := s.Objects.Effective()
	if effective.Mirrors().Uses(u.Registry) {
		return "a mirror set", nil
	}

	if name, port := naming.Split(u.Registry); port == "" && e.removal.kind == resource.ImageKind {
		for _, other := range effective.Upstreams.All() { // the entry covers all ports
			if otherName, _ := naming.Split(other.Registry); otherName == name && other.Name != u.Name {
				return "upstream/" + other.Name, nil
			}
		}
	}

	cluster, err := s.Objects.ClusterObjects()
	if err != nil || cluster.Owns(resource.ImageKind) {
		return "the image streams of the OpenShift cluster", err
	}
	return s.importingStream(u.Registry)
}

// importingStream names a stored image stream that imports from the registry called host, or returns "".
func (s Setup) importingStream(host string) (string, error) {
	streams, err := s.Objects.Meta.Resources(meta.StreamKind)
	for _, r := range streams {
		var stream struct {
			Spec struct {
				Tags []struct {
					From      struct{ Kind, Name string }
					Reference bool
				}
			}
		}
		if err := json.Unmarshal(r.Doc, &stream); err != nil {
			return "", fmt.Errorf("read imagestream/%s: %w", r.Name, err)
		}

		for _, t := range stream.Spec.Tags {
			if t.From.Kind == "DockerImage" && !t.Reference && s.mayBeAt(t.From.Name, host) {
				return "the imports of imagestream/" + r.Name, nil
			}
		}
	}
	return "", err
}

// mayBeAt reports whether the name of an image can mean one of the registry called host.
func (s Setup) mayBeAt(image, host string) bool {
	isHost := func(other string) bool { return naming.SameHost(other, host) }
	if first, _, below := strings.Cut(image, "/"); below && naming.IsHost(first) {
		return isHost(first)
	}
	return isHost(naming.Hub) || slices.ContainsFunc(s.Objects.Sources().Search(), isHost)
}

// removesLeftovers reports whether q only removes entries of a registry that has no upstream.
func (s Setup) removesLeftovers(q api.UpstreamSetup, host string) bool {
	adds := q.Username != "" || q.CA != "" || q.Insecure != nil && *q.Insecure || q.Offline != nil || q.PlainNames != nil
	if adds || s.Objects.Effective().Upstreams.Of(host).Len() > 0 {
		return false
	}
	return q.Anonymous && s.fingerprint(host, "") != "" || q.Insecure != nil && s.isInsecure(host)
}
