package imageapi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	imagev1 "github.com/openshift/api/image/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// resource returns the name of a resource of this group for errors.
func resource(name string) schema.GroupResource { return imagev1.Resource(name) }

// columns returns the definitions of columns with text. The first one has the name of the object.
func columns(names ...string) []metav1.TableColumnDefinition {
	all := make([]metav1.TableColumnDefinition, len(names))
	for i, name := range names {
		all[i] = metav1.TableColumnDefinition{Name: name, Type: "string"}
	}
	all[0].Format = "name"
	return all
}

// wide makes all columns from the given one on appear only in wide tables.
func wide(all []metav1.TableColumnDefinition, from int) []metav1.TableColumnDefinition {
	for i := range all[from:] {
		all[from+i].Priority = 1
	}
	return all
}

func streamColumns() []metav1.TableColumnDefinition {
	return columns("Name", "Image Repository", "Tags", "Updated")
}

func streamRow(o runtime.Object) []any {
	s := o.(*imagev1.ImageStream)
	return streamCells(s, slices.SortedFunc(slices.Values(s.Status.Tags), newestFirst), len(s.Status.Tags))
}

// streamCells returns the cells of a stream that has count tags. newest are the first in the order of [newestFirst].
func streamCells(s *imagev1.ImageStream, newest []imagev1.NamedTagEventList, count int) []any {
	var last time.Time
	if len(newest) > 0 {
		last = updated(newest[0])
	}
	repository := cmp.Or(
		s.Status.PublicDockerImageRepository, s.Spec.DockerImageRepository, s.Status.DockerImageRepository)
	return []any{s.Name, repository, tagNames(newest, count), ago(last)}
}

// updated returns when a tag got its image, in whole seconds as clients see it.
func updated(h imagev1.NamedTagEventList) time.Time {
	if len(h.Items) == 0 {
		return time.Time{}
	}
	return h.Items[0].Created.Truncate(time.Second)
}

// newestFirst is the order of the tags in a row.
func newestFirst(a, b imagev1.NamedTagEventList) int {
	return cmp.Or(updated(b).Compare(updated(a)), cmp.Compare(a.Tag, b.Tag))
}

func streamTagColumns() []metav1.TableColumnDefinition {
	return wide(columns("Name", "Image Reference", "Updated", "Image Name"), 3)
}

func streamTagRow(o runtime.Object) []any {
	t := o.(*imagev1.ImageStreamTag)
	return []any{t.Name, t.Image.DockerImageReference, ago(t.CreationTimestamp.Time), t.Image.Name}
}

func streamImageColumns() []metav1.TableColumnDefinition {
	return wide(columns("Name", "Updated", "Image Reference", "Image Name"), 2)
}

func streamImageRow(o runtime.Object) []any {
	i := o.(*imagev1.ImageStreamImage)
	return []any{i.Name, ago(i.CreationTimestamp.Time), i.Image.DockerImageReference, i.Image.Name}
}

func imageColumns() []metav1.TableColumnDefinition { return columns("Name", "Image Reference") }

func imageRow(o runtime.Object) []any {
	i := o.(*imagev1.Image)
	return []any{i.Name, i.DockerImageReference}
}

func tagColumns() []metav1.TableColumnDefinition {
	all := columns("Name", "Spec", "Status", "History", "Updated")
	all[3].Type = "number"
	return all
}

// tagRow shows in Spec how the tag gets its image, and in Status the image, its source, or why there is none.
func tagRow(o runtime.Object) []any {
	t := o.(*imagev1.ImageTag)
	how, status := source(t.Spec)
	var count any
	var last time.Time
	if t.Status != nil {
		if len(t.Status.Items) > 0 {
			now := t.Status.Items[0]
			count = len(t.Status.Items)
			last = now.Created.Time
			how = cmp.Or(how, "Push")
			status = now.DockerImageReference
			if now.Image != "" {
				status = "image/" + now.Image
			}
		}
		for _, c := range t.Status.Conditions {
			if c.Type == imagev1.ImportSuccess && c.Status == corev1.ConditionFalse {
				status = fmt.Sprintf("ImportFailed (%s)", c.Reason)
			}
			if c.LastTransitionTime.After(last) {
				last = c.LastTransitionTime.Time
			}
		}
	}
	return []any{t.Name, how, status, count, ago(last)}
}

// source says how a tag gets its image, and where that comes from.
func source(t *imagev1.TagReference) (how, from string) {
	if t == nil || t.From == nil {
		return "", ""
	}
	how = "Tag"
	if t.Reference {
		how = "Ref"
	}
	if t.ImportPolicy.Scheduled {
		how = "Scheduled"
	}
	switch t.From.Kind {
	case kindStreamImage:
		_, id, _ := strings.Cut(t.From.Name, "@")
		return how, "image/" + id
	case kindStreamTag:
		if !strings.Contains(t.From.Name, ":") {
			how = "Track"
		}
		return how, "istag/" + t.From.Name
	}
	return how, t.From.Name
}

// tagsWidth is how wide the column with the tags is, in characters.
const tagsWidth = 40

// tagNames returns as many names of tags as fit, the newest first, and how many there are more. A name may exceed the
// width by a quarter, if more than a quarter would be empty otherwise.
func tagNames(newest []imagev1.NamedTagEventList, count int) string {
	names, left := []string{}, tagsWidth
	for _, h := range newest {
		before := left
		left -= len(h.Tag) + 1
		if left < 0 && len(names) > 0 && (before-1 <= tagsWidth/4 || -left > tagsWidth/4) {
			break
		}
		names = append(names, h.Tag)
	}
	text := strings.Join(names, ",")
	if more := count - len(names); more > 0 {
		text += fmt.Sprintf(" + %d more...", more)
	}
	return text
}

// ago returns how long a time is past, for example "4 minutes ago", and nothing for the zero time.
func ago(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return humanize.Time(t)
}
