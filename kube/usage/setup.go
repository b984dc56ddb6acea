package usage

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"skerry.dev/skerry/kube"
)

const (
	configGroup     = "config.openshift.io"
	configNamespace = "openshift-config"
	// signaturesLabel marks the ConfigMaps in which the Cluster Version Operator finds the signatures of releases.
	signaturesLabel = "release.openshift.io/verification-signatures"
)

// A Setup has the settings that decide how a cluster pulls images and finds updates.
type Setup struct {
	Subscriptions       []Subscription
	SubscriptionsUnread error // why Subscriptions is incomplete

	Platforms []string // of the machines, such as linux/amd64; sorted
	Version   *Version // nil if the cluster is no OpenShift; the fields below are then empty
	Catalogs  []Use    // the images of CatalogSources and ClusterCatalogs

	MirrorSets   [][]byte // as JSON
	SignedScopes []string // of the ClusterImagePolicies
	Signed       []string // the digests of the releases for which a ConfigMap has a signature
	PullSecret   []byte   // as config.json of docker

	// These have certificates in PEM.
	ProxyCA     string            // the Cluster Version Operator and the machines trust them
	MachineCA   string            // the machines trust them
	RegistryCAs map[string]string // the machines trust them for one registry, named as HOST..PORT

	// Unread has the reason for each part that could not be read. The fields of that part are incomplete.
	Unread map[Part]error
}

// A Part names fields of a [Setup] that are read together.
type Part string

// These are the parts.
const (
	PartMachines   Part = "the platforms of the machines"
	PartVersion    Part = "the version of OpenShift"
	PartCatalogs   Part = "the catalogs of operators"
	PartMirrors    Part = "the mirrors"
	PartPolicies   Part = "the image policies"
	PartSignatures Part = "the signatures of releases"
	PartLogins     Part = "the pull secret"
	PartCAs        Part = "the trusted CAs"
)

// A Version has the facts of the object ClusterVersion.
type Version struct {
	Version, Image    string // of the release that the cluster runs, or to which it is updating
	Channel, Upstream string
	Multi             bool // the release is for several architectures
	SignatureStores   bool // the cluster also asks servers for signatures
}

// ReadSetup reads the settings of the cluster once. ctx must have a deadline.
func ReadSetup(ctx context.Context, c *kube.Cluster) Setup {
	r := setupReader{c, &Setup{Unread: map[Part]error{}}}
	r.note(PartMachines, r.machines(ctx))
	r.note(PartVersion, r.version(ctx))
	r.SubscriptionsUnread = errors.Join(r.subscriptions(ctx), r.extensions(ctx))
	if r.Version == nil {
		return *r.Setup
	}
	r.note(PartCatalogs, r.catalogs(ctx))
	r.note(PartMirrors, r.mirrors(ctx))
	r.note(PartPolicies, r.policies(ctx))
	r.note(PartSignatures, r.signatures(ctx))
	r.note(PartLogins, r.logins(ctx))
	r.note(PartCAs, r.authorities(ctx))
	return *r.Setup
}

type setupReader struct {
	cluster *kube.Cluster
	*Setup
}

func (r setupReader) note(part Part, err error) {
	if err != nil {
		r.Unread[part] = err
	}
}

func core(resource string) kube.Resource { return kube.Resource{Version: "v1", Resource: resource} }

func config(resource string) kube.Resource {
	return kube.Resource{Group: configGroup, Version: "v1", Resource: resource}
}

// get returns an object, or nil if there is none.
func (r setupReader) get(ctx context.Context, of kube.Resource, namespace, name string) (object, error) {
	if name == "" {
		return nil, nil
	}
	o, err := r.cluster.Objects(of).Namespace(namespace).Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) && r.cluster.Lacks(of.Group) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("get %s: %w", of.GroupResource(), err)
	}
	return o.Object, nil
}

// text returns the string at a path, or "".
func text(o object, path ...string) string {
	s, _ := in(o, path[:len(path)-1]...)[path[len(path)-1]].(string)
	return s
}

func (r setupReader) machines(ctx context.Context) error {
	return each(ctx, r.cluster, core("nodes"), "", "", func(o *unstructured.Unstructured) {
		info := in(o.Object, "status", "nodeInfo")
		system := text(info, "operatingSystem")
		architecture := text(info, "architecture")
		platform := system + "/" + architecture
		if at, known := slices.BinarySearch(r.Platforms, platform); !known && system != "" && architecture != "" {
			r.Platforms = slices.Insert(r.Platforms, at, platform)
		}
	})
}

func (r setupReader) version(ctx context.Context) error {
	o, err := r.get(ctx, config("clusterversions"), "", "version")
	if o == nil {
		return err
	}
	desired := in(o, "status", "desired")
	stores, _ := in(o, "spec")["signatureStores"].([]any)
	r.Version = &Version{
		Version: text(desired, "version"), Image: text(desired, "image"), Multi: text(desired, "architecture") == "Multi",
		Channel: text(o, "spec", "channel"), Upstream: text(o, "spec", "upstream"), SignatureStores: len(stores) > 0,
	}
	return nil
}

func (r setupReader) catalogs(ctx context.Context) error {
	add := func(path ...string) func(*unstructured.Unstructured) {
		return func(o *unstructured.Unstructured) {
			if image := text(o.Object, path...); image != "" && text(o.Object, "spec", "availabilityMode") != "Unavailable" {
				name := strings.TrimPrefix(o.GetNamespace()+"/"+o.GetName(), "/")
				r.Catalogs = append(r.Catalogs, Use{image, []string{strings.ToLower(o.GetKind()) + " " + name}})
			}
		}
	}
	if err := each(ctx, r.cluster, olmV0("catalogsources"), "", "", add("spec", "image")); err != nil {
		return err
	}
	return each(ctx, r.cluster, olmV1("clustercatalogs"), "", "", add("spec", "source", "image", "ref"))
}

func (r setupReader) mirrors(ctx context.Context) error {
	for _, of := range []kube.Resource{
		config("imagedigestmirrorsets"), config("imagetagmirrorsets"),
		{Group: "operator.openshift.io", Version: "v1alpha1", Resource: "imagecontentsourcepolicies"},
	} {
		err := each(ctx, r.cluster, of, "", "", func(o *unstructured.Unstructured) {
			doc, _ := json.Marshal(o.Object) // it was decoded from JSON
			r.MirrorSets = append(r.MirrorSets, doc)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (r setupReader) policies(ctx context.Context) error {
	return each(ctx, r.cluster, config("clusterimagepolicies"), "", "", func(o *unstructured.Unstructured) {
		scopes, _, _ := unstructured.NestedStringSlice(o.Object, "spec", "scopes") // the CRD checks the type
		r.SignedScopes = append(r.SignedScopes, scopes...)
	})
}

func (r setupReader) signatures(ctx context.Context) error {
	return each(ctx, r.cluster, core("configmaps"), "openshift-config-managed", signaturesLabel,
		func(o *unstructured.Unstructured) {
			for key := range in(o.Object, "binaryData") { // sha256-HEX-N
				algorithm, rest, _ := strings.Cut(key, "-")
				sum, _, _ := strings.Cut(rest, "-")
				r.Signed = append(r.Signed, algorithm+":"+sum)
			}
		})
}

func (r setupReader) logins(ctx context.Context) error {
	o, err := r.get(ctx, core("secrets"), configNamespace, "pull-secret")
	if err == nil {
		r.PullSecret, err = base64.StdEncoding.DecodeString(text(o, "data", ".dockerconfigjson"))
	}
	return err
}

func (r setupReader) authorities(ctx context.Context) error {
	const key = "ca-bundle.crt"
	proxy, err := r.namedBy(ctx, "proxies", "trustedCA")
	if err != nil {
		return err
	}
	registries, err := r.namedBy(ctx, "images", "additionalTrustedCA")
	if err != nil {
		return err
	}
	r.RegistryCAs = map[string]string{}
	for host := range in(registries, "data") {
		r.RegistryCAs[host] = text(registries, "data", host)
	}
	installed, err := r.get(ctx, core("configmaps"), configNamespace, "user-ca-bundle")
	r.ProxyCA = text(proxy, "data", key)
	r.MachineCA = text(installed, "data", key)
	return err
}

// namedBy returns the ConfigMap that a field of one of the cluster's configuration objects names, or nil.
func (r setupReader) namedBy(ctx context.Context, resource, field string) (object, error) {
	o, err := r.get(ctx, config(resource), "", "cluster")
	if err != nil {
		return nil, err
	}
	return r.get(ctx, core("configmaps"), configNamespace, text(o, "spec", field, "name"))
}
