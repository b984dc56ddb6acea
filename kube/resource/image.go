package resource

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	configv1 "github.com/openshift/api/config/v1"

	"skerry.dev/skerry/appliance/oci/naming"
)

// ImageKind is the name of the kind Image.
const ImageKind = "Image"

func imageKind() Kind {
	return Kind{
		Name: ImageKind, Group: "config.openshift.io", Version: "v1", Plural: "images", Short: "image.config",
		funcs: kindFuncsOf(kindFuncs[*configv1.Image]{
			fields: imageFields, validate: validateImage, mistakes: imageMistakes, initial: defaultImage,
			references: imageReferences,
		}),
	}
}

// notApplicableNote is the annotation that lists the fields and rules without effect. It is for kinds whose status has
// no conditions.
const notApplicableNote = ownPrefix + "fields-not-applicable"

// sourcesMax is the maximum length of a list of registries, as in the CRD.
const sourcesMax = 1024

func defaultImage(bool) ([]byte, error) {
	return encode(configv1.Image{
		APIVersion: "config.openshift.io/v1", Kind: ImageKind,
		Name: SingleName,
	})
}

// TrustedCA returns the name of the ConfigMap in [ConfigMapNamespace] that a stored Image trusts, or "".
func TrustedCA(doc []byte) (string, error) {
	var o configv1.Image
	if err := json.Unmarshal(doc, &o); err != nil {
		return "", fmt.Errorf("read stored %s: %w", ImageKind, err)
	}
	return o.Spec.AdditionalTrustedCA.Name, nil
}

// ExternalHostnames returns the external names of the registry in a stored Image, each as host or host:port.
func ExternalHostnames(doc []byte) ([]string, error) {
	var o configv1.Image
	if err := json.Unmarshal(doc, &o); err != nil {
		return nil, fmt.Errorf("read stored %s: %w", ImageKind, err)
	}
	return o.Spec.ExternalRegistryHostnames, nil
}

// ImageFacts is the state of the node from which the status of an Image is computed.
type ImageFacts struct {
	Internal string   // host and port of this node; "" while the registry is removed
	Default  string   // host and port of the default route; "" if there is no such route
	Routes   []string // hosts and ports of the other routes
	Trust    string   // the problem of additionalTrustedCA; "" if there is no problem
	// Kubernetes describes the Kubernetes cluster that has the object. It is zero if the registry has its own objects.
	Kubernetes Kubernetes
}

// ImageWithStatus returns a stored Image with its status.
func ImageWithStatus(doc []byte, f ImageFacts) ([]byte, error) {
	var o configv1.Image
	if err := json.Unmarshal(doc, &o); err != nil {
		return nil, fmt.Errorf("read stored %s: %w", ImageKind, err)
	}
	tree, err := treeOf(doc)
	if err != nil {
		return nil, err
	}
	o.Status.InternalRegistryHostname = f.Internal
	hosts := slices.Clone(f.Routes)
	slices.Sort(hosts)
	if f.Default != "" {
		hosts = append([]string{f.Default}, hosts...)
	}
	for _, h := range hosts {
		if !slices.Contains(o.Status.ExternalRegistryHostnames, h) {
			o.Status.ExternalRegistryHostnames = append(o.Status.ExternalRegistryHostnames, h)
		}
	}
	o.Status.ImageStreamImportMode = o.Spec.ImageStreamImportMode
	if o.Status.ImageStreamImportMode == "" {
		o.Status.ImageStreamImportMode = cmp.Or(configv1.ImportModeType(f.Kubernetes.Mode), configv1.ImportModeLegacy)
	}
	lines := append(unmet(imageFields(), tree, nil), f.Kubernetes.unmet(ImageKind)...)
	if f.Trust != "" {
		lines = append(lines, f.Trust)
	}
	if note := o.Annotations[notApplicableNote]; note != "" { // set by WithMistakes
		lines = append(lines, note)
	}
	if len(lines) > 0 {
		if o.Annotations == nil {
			o.Annotations = map[string]string{}
		}
		o.Annotations[notApplicableNote] = strings.Join(lines, "\n")
	}
	return encode(o)
}

func imageFields() []Field {
	return slices.Concat(
		fields(Honoured, "a Kubernetes cluster's workloads that follow tags get images by the first one",
			"spec.", "externalRegistryHostnames"),
		fields(Honoured, "trusted when images are fetched from other registries", "spec.", "additionalTrustedCA.name"),
		fields(Honoured, "for imports into image streams by users who are no administrators",
			"spec.", "allowedRegistriesForImport[].domainName"),
		fields(NotApplicable, "insecure registries are those in spec.registrySources.insecureRegistries",
			"spec.", "allowedRegistriesForImport[].insecure"),
		fields(Honoured, "for what is fetched from other registries", "spec.registrySources.",
			"insecureRegistries blockedRegistries allowedRegistries"),
		fields(Honoured, "for imports, and for the runtimes that skerry node-config configures",
			"spec.registrySources.", "containerRuntimeSearchRegistries"),
		fields(Honoured, "for imports into image streams", "spec.", "imageStreamImportMode"),
		fields(Honoured, computed, "status.", "internalRegistryHostname externalRegistryHostnames imageStreamImportMode"),
	)
}

func imageMistakes(o *configv1.Image, p *problems) {
	const path = "spec.registrySources."
	s := o.Spec.RegistrySources
	checkEach(p, path+"insecureRegistries", s.InsecureRegistries, naming.CheckScope)
	checkEach(p, path+"blockedRegistries", s.BlockedRegistries, naming.CheckScope)
	checkEach(p, path+"allowedRegistries", s.AllowedRegistries, naming.CheckScope)
	checkEach(p, path+"containerRuntimeSearchRegistries", s.ContainerRuntimeSearchRegistries, checkPlace)
	checkEach(p, "spec.allowedRegistriesForImport", hostsOf(o.Spec.AllowedRegistriesForImport), naming.CheckHosts)
}

func validateImage(o *configv1.Image, p *problems) {
	spec := o.Spec
	oneOf(p, "spec.imageStreamImportMode", spec.ImageStreamImportMode,
		"", configv1.ImportModeLegacy, configv1.ImportModePreserveOriginal)
	for i, h := range spec.ExternalRegistryHostnames {
		if !isAddress(h) {
			p.add("spec.externalRegistryHostnames["+itoa(i)+"]", "%q: expected hostname[:port]", h)
		}
	}
	for i, r := range spec.AllowedRegistriesForImport {
		if r.DomainName == "" || strings.ContainsAny(r.DomainName, "/@ ") {
			p.add("spec.allowedRegistriesForImport["+itoa(i)+"].domainName",
				"%q: expected a domain name, which may have * and ?, and a port", r.DomainName)
		}
	}
	sources := spec.RegistrySources
	if len(sources.BlockedRegistries) > 0 && len(sources.AllowedRegistries) > 0 {
		p.add("spec.registrySources", "Only one of blockedRegistries or allowedRegistries may be set")
	}
	validateSources(p, "insecureRegistries", sources.InsecureRegistries)
	validateSources(p, "blockedRegistries", sources.BlockedRegistries)
	validateSources(p, "allowedRegistries", sources.AllowedRegistries)
	search := sources.ContainerRuntimeSearchRegistries
	seen := map[string]bool{}
	for i, h := range search {
		path := "spec.registrySources.containerRuntimeSearchRegistries[" + itoa(i) + "]"
		if !isAddress(h) {
			p.add(path, "%q: expected hostname[:port]", h)
		}
		if seen[h] {
			p.add(path, "%q: is there twice", h)
		}
		seen[h] = true
	}
}

func validateSources(p *problems, name string, list []string) {
	path := "spec.registrySources." + name
	if len(list) > sourcesMax {
		p.add(path, "%d entries: expected %d at most", len(list), sourcesMax)
	}
	for i, s := range list {
		if !isSource(s) {
			p.add(path+"["+itoa(i)+"]", "%q: expected hostname[:port][/path] or *.hostname, without tag or digest", s)
		}
	}
}

// isSource reports whether s is hostname[:port][/path] or *.hostname.
func isSource(s string) bool {
	host, _, _ := strings.Cut(strings.TrimPrefix(s, "*."), "/")
	_, after, _ := strings.Cut(s, "/")
	return len(s) <= 256 && isAddress(host) && !strings.ContainsAny(after, ":@ ")
}

// isAddress reports whether s is hostname[:port].
func isAddress(s string) bool {
	host, port, err := net.SplitHostPort(s)
	if err != nil {
		return isHost(s)
	}
	n, err := strconv.ParseUint(port, 10, 16)
	return err == nil && n > 0 && isHost(host)
}
