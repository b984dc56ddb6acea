package imageapi

import (
	"github.com/distribution/reference"
	imagev1 "github.com/openshift/api/image/v1"
	"k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

// validateStream returns the problems of a stream that a client wants to store.
func validateStream(s *imagev1.ImageStream) field.ErrorList {
	// OpenShift has its own rule for names, which is the last one here.
	anyName := func(string, bool) []string { return nil }
	errs := validation.ValidateObjectMeta(&s.ObjectMeta, true, anyName, field.NewPath("metadata"))
	repo, err := meta.ParseRepoName(s.Namespace + "/" + s.Name)
	if err != nil || !imagestream.CanBe(repo) {
		errs = append(errs, field.Invalid(field.NewPath("metadata", "name"), s.Name,
			"must have lowercase letters and digits, and between them single dots, dashes or underscores"))
	}
	if s.Spec.DockerImageRepository != "" {
		errs = append(errs, field.Forbidden(field.NewPath("spec", "dockerImageRepository"),
			"this registry does not support the field; run: "+
				plain.Command("oc", "import-image", s.Name, "--all", "--from="+s.Spec.DockerImageRepository)))
	}
	for i, t := range s.Spec.Tags {
		at := field.NewPath("spec", "tags").Key(t.Name)
		if i > 0 && s.Spec.Tags[i-1].Name == t.Name {
			errs = append(errs, field.Duplicate(at, t.Name))
		}
		errs = append(errs, validateTag(t, at)...)
	}
	return errs
}

func validateTag(t imagev1.TagReference, at *field.Path) field.ErrorList {
	var errs field.ErrorList
	if _, err := meta.ParseTag(t.Name); err != nil {
		errs = append(errs, field.Invalid(at.Child("name"), t.Name, "is not a valid tag"))
	}
	switch t.ReferencePolicy.Type {
	case imagev1.SourceTagReferencePolicy, imagev1.LocalTagReferencePolicy:
	default:
		errs = append(errs, field.NotSupported(at.Child("referencePolicy", "type"), t.ReferencePolicy.Type,
			[]imagev1.TagReferencePolicyType{imagev1.SourceTagReferencePolicy, imagev1.LocalTagReferencePolicy}))
	}
	if t.From == nil {
		return errs
	}
	from := at.Child("from")
	if t.From.Name == "" {
		errs = append(errs, field.Required(from.Child("name"), ""))
	}
	switch t.From.Kind {
	case kindDockerImage:
		if _, err := reference.Parse(t.From.Name); err != nil {
			errs = append(errs, field.Invalid(from.Child("name"), t.From.Name, err.Error()))
		}
	case kindStreamImage, kindStreamTag:
		if t.ImportPolicy.Scheduled {
			errs = append(errs, field.Invalid(at.Child("importPolicy", "scheduled"), true,
				"only tags from other registries can be imported on a schedule"))
		}
	default:
		errs = append(errs, field.NotSupported(from.Child("kind"), t.From.Kind,
			[]string{kindDockerImage, kindStreamImage, kindStreamTag}))
	}
	return errs
}
