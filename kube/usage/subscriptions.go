package usage

import (
	"context"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube"
)

// A Subscription is a Subscription of OLM v0, or a ClusterExtension of OLM v1.
type Subscription struct {
	Name         string // with its kind
	Extension    bool   // it is a ClusterExtension
	Manual       bool   // OLM v0 installs nothing until an administrator approves it
	Catalogs     []Catalog
	AbsentSource string // the name of its CatalogSource, if that does not exist
	Package      string
	Channels     []string // empty means all
	Installed    string   // the bundle from which an update must lead; may be ""
	Version      string   // of Installed; only OLM v1 reports it
	Start        string   // the bundle to install first, if none is installed
	Range        string   // the allowed versions; "" means all
}

// A Catalog is a CatalogSource of OLM v0, or a ClusterCatalog of OLM v1.
type Catalog struct {
	Image      string // "" for a source without an image
	Priority   int64  // of a ClusterCatalog
	HasSecrets bool   // a CatalogSource names its own pull secrets
}

func olmV0(resource string) kube.Resource {
	return kube.Resource{Group: "operators.coreos.com", Version: "v1alpha1", Resource: resource}
}

func olmV1(resource string) kube.Resource {
	return kube.Resource{Group: "olm.operatorframework.io", Version: "v1", Resource: resource}
}

func (r setupReader) subscriptions(ctx context.Context) error {
	sources := map[[2]string]Catalog{} // by namespace and name
	err := each(ctx, r.cluster, olmV0("catalogsources"), "", "", func(o *unstructured.Unstructured) {
		secrets, _ := in(o.Object, "spec")["secrets"].([]any)
		source := Catalog{Image: text(o.Object, "spec", "image"), HasSecrets: len(secrets) > 0}
		sources[[2]string{o.GetNamespace(), o.GetName()}] = source
	})
	if err != nil {
		return err
	}

	return each(ctx, r.cluster, olmV0("subscriptions"), "", "", func(o *unstructured.Unstructured) {
		spec := in(o.Object, "spec")
		s := Subscription{
			Name: "subscription " + o.GetNamespace() + "/" + o.GetName(), Package: text(spec, "name"),
			Installed: text(o.Object, "status", "installedCSV"), Manual: text(spec, "installPlanApproval") == "Manual",
		}
		if channel := text(spec, "channel"); channel != "" {
			s.Channels = []string{channel}
		}
		if s.Installed == "" {
			s.Start = text(spec, "startingCSV")
		}

		if source, exists := sources[[2]string{text(spec, "sourceNamespace"), text(spec, "source")}]; exists {
			s.Catalogs = []Catalog{source}
		} else {
			s.AbsentSource = text(spec, "source")
		}
		r.Subscriptions = append(r.Subscriptions, s)
	})
}

func (r setupReader) extensions(ctx context.Context) error {
	var catalogs []*unstructured.Unstructured
	err := each(ctx, r.cluster, olmV1("clustercatalogs"), "", "", func(o *unstructured.Unstructured) {
		if text(o.Object, "spec", "availabilityMode") != "Unavailable" {
			catalogs = append(catalogs, o)
		}
	})
	if err != nil {
		return err
	}

	var invalid error
	err = each(ctx, r.cluster, olmV1("clusterextensions"), "", "", func(o *unstructured.Unstructured) {
		spec := in(o.Object, "spec", "source", "catalog")
		s := Subscription{
			Name: "clusterextension " + o.GetName(), Package: text(spec, "packageName"), Range: text(spec, "version"),
			Extension: true,
		}
		s.Channels, _, _ = unstructured.NestedStringSlice(spec, "channels") // the CRD checks the type
		if text(spec, "upgradeConstraintPolicy") != "SelfCertified" {
			installed := in(o.Object, "status", "install", "bundle")
			s.Installed, s.Version = text(installed, "name"), text(installed, "version")
		}

		var err error
		if s.Catalogs, err = selectCatalogs(in(spec, "selector"), catalogs); err != nil {
			invalid = errors.Join(invalid, fmt.Errorf("read the selector of %s: %w", s.Name, err))
			return
		}
		r.Subscriptions = append(r.Subscriptions, s)
	})
	return errors.Join(err, invalid)
}

// selectCatalogs returns the ClusterCatalogs that match a label selector. A nil selector matches all.
func selectCatalogs(fields object, catalogs []*unstructured.Unstructured) (selected []Catalog, err error) {
	var spec metav1.LabelSelector
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &spec); err != nil {
		return nil, err
	}
	selector, err := metav1.LabelSelectorAsSelector(&spec)
	if err != nil {
		return nil, err
	}

	for _, c := range catalogs {
		name := labels.Set{"olm.operatorframework.io/metadata.name": c.GetName()} // OLM adds this label
		if selector.Matches(labels.Merge(c.GetLabels(), name)) {
			priority, _ := in(c.Object, "spec")["priority"].(int64) // the default is 0
			selected = append(selected, Catalog{Image: text(c.Object, "spec", "source", "image", "ref"), Priority: priority})
		}
	}
	return selected, nil
}
