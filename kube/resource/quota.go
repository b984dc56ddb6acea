package resource

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"skerry.dev/skerry/meta"
)

// QuotaKind is the name of the kind ResourceQuota.
const QuotaKind = "ResourceQuota"

func quotaKind() Kind {
	return Kind{
		Name: QuotaKind, Group: "skerry.dev", Version: "v1",
		Plural: "resourcequotas", Short: "resourcequota", Alias: "quota", Many: true,
		funcs: kindFuncsOf(kindFuncs[*QuotaObject]{
			fields: quotaFields, validate: validateQuota,
		}),
	}
}

// The resources that a ResourceQuota can limit. The name for the size of images comes from Kubernetes, and the other
// names come from OpenShift.
const (
	quotaStorage      = corev1.ResourceStorage
	quotaTags         = corev1.ResourceName("openshift.io/image-tags")
	quotaRepositories = corev1.ResourceName("openshift.io/imagestreams")
)

// quotaMax is the highest limit that package meta accepts.
const quotaMax = 1 << 60

// A QuotaObject limits the size of a namespace or a repository.
type QuotaObject struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   QuotaSpec    `json:"spec,omitempty"`
	Status *QuotaStatus `json:"status,omitempty"`
}

// QuotaSpec has the limits.
type QuotaSpec struct {
	Namespace  string              `json:"namespace,omitempty"`
	Repository string              `json:"repository,omitempty"`
	Hard       corev1.ResourceList `json:"hard,omitempty"`
	Contact    string              `json:"contact,omitempty"`
}

// QuotaStatus has the limits and their usage.
type QuotaStatus struct {
	Hard corev1.ResourceList `json:"hard,omitempty"`
	Used corev1.ResourceList `json:"used,omitempty"`
	// Waiting is the reason why the quota is not in force yet, or "" if it is in force.
	Waiting string `json:"waiting,omitempty"`
}

// SwaggerDoc explains the object.
func (QuotaObject) SwaggerDoc() map[string]string {
	return map[string]string{
		"": "ResourceQuota limits how many bytes and tags a namespace or a repository may have, " +
			"and how many repositories a namespace may have. Pushes that need more are rejected.",
		"spec":   "what is limited, and how much is allowed",
		"status": "what is used",
	}
}

// SwaggerDoc explains the fields.
func (QuotaSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"namespace":  "first part of the names of repositories, such as team for team/app. Give this or repository.",
		"repository": "name of one repository, such as team/app",
		"hard": "limits. storage: bytes of all images, such as 10Gi, where shared layers count once. " +
			"openshift.io/image-tags: number of tags. openshift.io/imagestreams: number of repositories of a namespace.",
		"contact": "whom users ask for a higher quota, such as ops@example.com. Rejected pushes show it.",
	}
}

// SwaggerDoc explains the fields.
func (QuotaStatus) SwaggerDoc() map[string]string {
	return map[string]string{
		"hard":    "limits of the quota",
		"used":    "what the namespace or the repository has",
		"waiting": "why the quota is not in force yet",
	}
}

// ReadQuota reads a stored object.
func ReadQuota(doc []byte) (meta.Quota, error) {
	var o QuotaObject
	if err := Unmarshal(doc, &o); err != nil {
		return meta.Quota{}, fmt.Errorf("read stored %s: %w", QuotaKind, err)
	}
	return meta.Quota{
		Name: o.Name, Namespace: o.Spec.Namespace, Repository: meta.RepoName(o.Spec.Repository), Contact: o.Spec.Contact,
		Bytes: o.Spec.Hard.Name(quotaStorage, resource.BinarySI).Value(),
		Tags:  o.Spec.Hard.Name(quotaTags, resource.DecimalSI).Value(),

		Repositories: o.Spec.Hard.Name(quotaRepositories, resource.DecimalSI).Value(),
	}, nil
}

// QuotaWithStatus returns a stored document with its status. If the quota is not in force yet, waiting is the reason.
func QuotaWithStatus(doc []byte, used meta.Usage, waiting string) ([]byte, error) {
	var o QuotaObject
	if err := Unmarshal(doc, &o); err != nil {
		return nil, fmt.Errorf("read stored %s: %w", QuotaKind, err)
	}
	o.Status = &QuotaStatus{Hard: o.Spec.Hard, Used: corev1.ResourceList{}, Waiting: waiting}
	for name, value := range map[corev1.ResourceName]*resource.Quantity{
		quotaStorage: resource.NewQuantity(used.Bytes, resource.BinarySI),
		quotaTags:    resource.NewQuantity(used.Tags, resource.DecimalSI),

		quotaRepositories: resource.NewQuantity(used.Repositories, resource.DecimalSI),
	} {
		if _, limited := o.Spec.Hard[name]; limited {
			o.Status.Used[name] = *value
		}
	}
	return encode(o)
}

func quotaFields() []Field {
	return slices.Concat(
		fields(Honoured, "", "spec.", "namespace repository hard contact"),
		fields(Honoured, computed, "status.", "hard used waiting"),
	)
}

func validateQuota(o *QuotaObject, p *problems) {
	spec := o.Spec
	switch {
	case (spec.Namespace == "") == (spec.Repository == ""):
		p.add("spec", "expected either namespace or repository")
	case spec.Repository != "":
		if _, err := meta.ParseRepoName(spec.Repository); err != nil {
			p.add("spec.repository", "%q: expected the name of a repository, such as team/app", spec.Repository)
		}
	default:
		validateNamespace("spec.namespace", spec.Namespace, p)
	}
	if len(spec.Contact) > 255 {
		p.add("spec.contact", "%d bytes: expected 255 at most", len(spec.Contact))
	}
	if spec.Hard == nil {
		p.add("spec.hard", "expected a limit, such as storage: 10Gi")
	}
	validateAmounts("spec.hard.", spec.Hard, p, quotaStorage, quotaTags, quotaRepositories)
	if _, limited := spec.Hard[quotaRepositories]; limited && spec.Namespace == "" {
		p.add("spec.hard."+string(quotaRepositories), "limits a namespace; give spec.namespace instead of spec.repository")
	}
}

func validateNamespace(path, name string, p *problems) {
	if _, err := meta.ParseRepoName(name); err != nil || strings.Contains(name, "/") {
		p.add(path, "%q: expected the first part of the names of repositories, such as team", name)
	}
}

// validateAmounts checks limits for the known resources.
func validateAmounts(path string, all corev1.ResourceList, p *problems, known ...corev1.ResourceName) {
	p.offer(strings.TrimSuffix(path, "."), choices{values: toStrings(known)})
	for _, name := range slices.Sorted(maps.Keys(all)) {
		q, at := all[name], path+string(name)
		switch {
		case !slices.Contains(known, name):
			p.add(at, "unknown resource; there are %s", strings.Join(toStrings(known), ", "))
		case q.Sign() <= 0 || q.CmpInt64(quotaMax) > 0 || q.CmpInt64(q.Value()) != 0:
			p.add(at, "%s: expected an integer from 1 to 1Ei, such as 10Gi or 500", &q)
		}
	}
}
