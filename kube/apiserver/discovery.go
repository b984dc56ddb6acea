package apiserver

import (
	"net/http"
	"runtime"
	"slices"
	"strings"

	apidiscovery "k8s.io/api/apidiscovery/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/version"
)

// kubernetesVersion is the version of Kubernetes whose API this package follows. Clients read it to learn which
// features they may use.
const kubernetesVersion = "1.33"

// version answers clients that ask what the server is.
func (h *handler) version(w http.ResponseWriter) error {
	major, minor, _ := strings.Cut(kubernetesVersion, ".")
	build := strings.ReplaceAll(h.Version, "+", ".") // a version has only one +
	return writeJSON(w, contentJSON, http.StatusOK, version.Info{
		Major: major, Minor: minor, GitVersion: "v" + kubernetesVersion + ".0+skerry-" + build,
		GoVersion: runtime.Version(), Compiler: runtime.Compiler, Platform: runtime.GOOS + "/" + runtime.GOARCH,
	})
}

// groups describes the API groups, or the core group alone. New clients get all resources in the same answer.
func (h *handler) groups(w http.ResponseWriter, r *http.Request, core bool) error {
	versions := h.versions(func(gv schema.GroupVersion) bool { return (gv.Group == "") == core })
	const as, group = "APIGroupDiscoveryList", apidiscovery.GroupName
	o, _ := choose(r, mediaOffer{mediaType: contentJSON}, mediaOffer{contentJSON, as, group, "v2"},
		mediaOffer{contentJSON, as, group, "v2beta1"})
	if o.as != "" {
		list := h.aggregated(versions)
		list.APIVersion = group + "/" + o.version
		return writeJSON(w, contentJSON+";g="+group+";v="+o.version+";as="+as, http.StatusOK, list)
	}
	if core {
		list := metav1.APIVersions{Kind: "APIVersions", Versions: []string{}}
		for _, gv := range versions {
			list.Versions = append(list.Versions, gv.Version)
		}
		return writeJSON(w, contentJSON, http.StatusOK, list)
	}
	list := metav1.APIGroupList{
		Kind: "APIGroupList", APIVersion: "v1", Groups: []metav1.APIGroup{},
	}
	for _, gv := range versions {
		list.Groups = append(list.Groups, apiGroup(gv))
	}
	return writeJSON(w, contentJSON, http.StatusOK, list)
}

// versions returns the group versions that match, in the order of their first resources. Each group has one version.
func (h *handler) versions(match func(schema.GroupVersion) bool) (all []schema.GroupVersion) {
	for _, r := range h.Resources {
		gv := r.groupVersion()
		if match(gv) && !slices.Contains(all, gv) {
			all = append(all, gv)
		}
	}
	return all
}

func apiGroup(gv schema.GroupVersion) metav1.APIGroup {
	v := metav1.GroupVersionForDiscovery{GroupVersion: gv.String(), Version: gv.Version}
	return metav1.APIGroup{Name: gv.Group, Versions: []metav1.GroupVersionForDiscovery{v}, PreferredVersion: v}
}

// group describes one API group.
func (h *handler) group(w http.ResponseWriter, name string) error {
	versions := h.versions(func(gv schema.GroupVersion) bool { return gv.Group == name && name != "" })
	if len(versions) == 0 {
		return errNotFound
	}
	group := apiGroup(versions[0])
	group.TypeMeta = metav1.TypeMeta{Kind: "APIGroup", APIVersion: "v1"}
	return writeJSON(w, contentJSON, http.StatusOK, group)
}

// groupVersion describes the resources of one group version, for clients that do not know aggregated discovery.
func (h *handler) groupVersion(w http.ResponseWriter, gv schema.GroupVersion) error {
	list := metav1.APIResourceList{
		Kind: "APIResourceList", APIVersion: "v1", GroupVersion: gv.String(),
	}
	for i := range h.Resources {
		if r := &h.Resources[i]; r.Group == gv.Group && r.Version == gv.Version {
			list.APIResources = append(list.APIResources, metav1.APIResource{
				Name: r.Name, SingularName: r.Singular, Namespaced: r.Namespaced, Kind: r.Kind, Verbs: r.verbs(),
				ShortNames: r.ShortNames, Categories: r.Categories,
			})
		}
	}
	if list.APIResources == nil {
		return errNotFound
	}
	return writeJSON(w, contentJSON, http.StatusOK, list)
}

// aggregated describes the resources of all the group versions in one document.
func (h *handler) aggregated(versions []schema.GroupVersion) apidiscovery.APIGroupDiscoveryList {
	list := apidiscovery.APIGroupDiscoveryList{
		Kind: "APIGroupDiscoveryList", Items: []apidiscovery.APIGroupDiscovery{},
	}
	for _, gv := range versions {
		v := apidiscovery.APIVersionDiscovery{Version: gv.Version, Freshness: apidiscovery.DiscoveryFreshnessCurrent}
		for i := range h.Resources {
			if r := &h.Resources[i]; r.Group == gv.Group && r.Version == gv.Version {
				v.Resources = describe(v.Resources, r)
			}
		}
		list.Items = append(list.Items, apidiscovery.APIGroupDiscovery{
			Name: gv.Group, Versions: []apidiscovery.APIVersionDiscovery{v},
		})
	}
	return list
}

// describe adds a resource. A subresource belongs to its parent, which stands before it.
func describe(all []apidiscovery.APIResourceDiscovery, r *Resource) []apidiscovery.APIResourceDiscovery {
	kind := &metav1.GroupVersionKind{Group: r.Group, Version: r.Version, Kind: r.Kind}
	if parent, sub, is := strings.Cut(r.Name, "/"); is {
		for i := range all {
			if all[i].Resource == parent {
				all[i].Subresources = append(all[i].Subresources, apidiscovery.APISubresourceDiscovery{
					Subresource: sub, ResponseKind: kind, Verbs: r.verbs(),
				})
			}
		}
		return all
	}
	scope := apidiscovery.ScopeCluster
	if r.Namespaced {
		scope = apidiscovery.ScopeNamespace
	}
	return append(all, apidiscovery.APIResourceDiscovery{
		Resource: r.Name, ResponseKind: kind, Scope: scope, SingularResource: r.Singular, Verbs: r.verbs(),
		ShortNames: r.ShortNames, Categories: r.Categories,
	})
}

// verbs returns the verbs of the resource, sorted.
func (r *Resource) verbs() []string {
	var verbs []string
	for _, v := range []struct {
		name string
		has  bool
	}{
		{"create", r.Create != nil},
		{"delete", r.Delete != nil},
		{"deletecollection", r.Delete != nil && r.List != nil},
		{"get", r.Get != nil},
		{"list", r.List != nil},
		{"patch", r.Update != nil},
		{"update", r.Update != nil},
		{"watch", r.Watch != nil},
	} {
		if v.has {
			verbs = append(verbs, v.name)
		}
	}
	return verbs
}
