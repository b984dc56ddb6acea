package usage_test

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	openshiftappsv1 "github.com/openshift/api/apps/v1"
	buildv1 "github.com/openshift/api/build/v1"
	imagev1 "github.com/openshift/api/image/v1"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/usage"
)

var (
	one = "sha256:" + strings.Repeat("1", 64)
	two = "sha256:" + strings.Repeat("2", 64)
)

// podSpec has an image in every place where there can be one, and names are what it names.
func podSpec() (spec corev1.PodSpec, names []string) {
	spec = corev1.PodSpec{
		InitContainers: []corev1.Container{{Image: "registry.test:5000/team/init:1"}},
		Containers:     []corev1.Container{{Image: "registry.test/team/app"}, {Image: "registry.test/team/app:latest"}},
		Volumes: []corev1.Volume{
			{Image: &corev1.ImageVolumeSource{Reference: "localhost/a/b/c/data:3"}},
			{EmptyDir: &corev1.EmptyDirVolumeSource{}},
		},
	}
	debug := corev1.EphemeralContainer{
		Image: "team/debug:2@" + one,
	}
	spec.EphemeralContainers = append(spec.EphemeralContainers, debug)
	return spec, []string{"@" + one, "a/b/c/data:3", "team/app:latest", "team/init:1"}
}

// revision is what a StatefulSet or a DaemonSet keeps of an earlier spec.
func revision(t *testing.T, template corev1.PodTemplateSpec) *appsv1.ControllerRevision {
	t.Helper()
	data, err := json.Marshal(map[string]any{"spec": map[string]any{"template": template}})
	if err != nil {
		t.Fatal(err)
	}
	return &appsv1.ControllerRevision{Data: runtime.RawExtension{Raw: data}}
}

func TestEveryKindOfObjectNamesItsImages(t *testing.T) {
	spec, names := podSpec()
	template := corev1.PodTemplateSpec{Spec: spec}
	job := batchv1.JobSpec{Template: template}
	build := buildv1.CommonSpec{Strategy: buildv1.BuildStrategy{SourceStrategy: &buildv1.SourceBuildStrategy{
		From: corev1.ObjectReference{Kind: "ImageStreamTag", Namespace: "openshift", Name: "go:1"},
	}}}
	build.Source.Images = []buildv1.ImageSource{{From: corev1.ObjectReference{
		Kind: "ImageStreamImage", Name: "assets@" + two,
	}}}
	docker := buildv1.CommonSpec{Strategy: buildv1.BuildStrategy{DockerStrategy: &buildv1.DockerBuildStrategy{
		From: &corev1.ObjectReference{Kind: "DockerImage", Name: "registry.test/base/ubi:9"},
	}}}
	docker.Output.To = &corev1.ObjectReference{Kind: "ImageStreamTag", Name: "built:1"} // which it does not run
	stream := imagev1.ImageStream{
		Name: "app",
		Spec: imagev1.ImageStreamSpec{Tags: []imagev1.TagReference{
			{Name: "live", From: &corev1.ObjectReference{Kind: "ImageStreamTag", Name: "stable"}},
			{Name: "local"},
		}},
		Status: imagev1.ImageStreamStatus{Tags: []imagev1.NamedTagEventList{{Tag: "live", Items: []imagev1.TagEvent{
			{Image: one, DockerImageReference: "registry.test/dev/app@" + one}, {Image: two},
		}}, {Tag: "empty"}}},
	}
	objects := map[string]struct {
		o     any
		names []string
	}{
		"pods":         {&corev1.Pod{Spec: spec}, names},
		"podtemplates": {&corev1.PodTemplate{Template: template}, names},
		"replicationcontrollers": {&corev1.ReplicationController{
			Spec: corev1.ReplicationControllerSpec{Template: &template},
		}, names},
		"controllerrevisions.apps": {revision(t, template), names},
		"daemonsets.apps":          {&appsv1.DaemonSet{Spec: appsv1.DaemonSetSpec{Template: template}}, names},
		"deployments.apps":         {&appsv1.Deployment{Spec: appsv1.DeploymentSpec{Template: template}}, names},
		"replicasets.apps":         {&appsv1.ReplicaSet{Spec: appsv1.ReplicaSetSpec{Template: template}}, names},
		"statefulsets.apps":        {&appsv1.StatefulSet{Spec: appsv1.StatefulSetSpec{Template: template}}, names},
		"jobs.batch":               {&batchv1.Job{Spec: job}, names},
		"cronjobs.batch": {&batchv1.CronJob{Spec: batchv1.CronJobSpec{
			JobTemplate: batchv1.JobTemplateSpec{Spec: job},
		}}, names},
		"deploymentconfigs.apps.openshift.io": {&openshiftappsv1.DeploymentConfig{
			Spec: openshiftappsv1.DeploymentConfigSpec{Template: &template},
		}, names},
		"builds.build.openshift.io": {&buildv1.Build{
			Spec: buildv1.BuildSpec{CommonSpec: build},
		}, []string{"@" + two, "openshift/go:1"}},
		"buildconfigs.build.openshift.io": {&buildv1.BuildConfig{
			Spec: buildv1.BuildConfigSpec{CommonSpec: docker},
		}, []string{"base/ubi:9"}},
		"imagestreams.image.openshift.io": {&stream, []string{"@" + one, "team/app:stable"}},
	}
	for resource, c := range objects {
		if got := usage.Named(resource, asObject(t, c.o)); !slices.Equal(got, c.names) {
			t.Errorf("%s name %q, want %q", resource, got, c.names)
		}
	}
	if got := slices.Sorted(slices.Values(usage.Resources())); !slices.Equal(got, slices.Sorted(maps.Keys(objects))) {
		t.Errorf("the table has %q", got)
	}
}

// A tag may have moved since the pod began, and an index has other digests than its children.
func TestPodsNameWhatTheyRunInFact(t *testing.T) {
	pod := corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Image: "registry.test/team/app:1"}}}}
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{
		{ImageID: "registry.test/team/app@" + one},
		{ImageID: two}, // of an image that no registry has given a digest
		{ImageID: ""},
	}
	pod.Status.InitContainerStatuses = []corev1.ContainerStatus{
		{ImageID: "docker-pullable://registry.test/team/init@" + two},
	}
	want := []string{"@" + one, "@" + two, "team/app:1"}
	if got := usage.Named("pods", asObject(t, &pod)); !slices.Equal(got, want) {
		t.Errorf("names %q, want %q", got, want)
	}
}

// Whatever somebody writes into an object, the others still count.
func TestObjectsThatMakeNoSenseNameNothing(t *testing.T) {
	for _, text := range []string{
		`{}`, `{"spec": null}`, `{"spec": []}`, `{"spec": {"containers": {"image": "a"}}}`,
		`{"spec": {"containers": [null, 1, {"image": 1}, {"image": ""}]}}`,
		`{"spec": {"containers": [{"image": "` + strings.Repeat("a", 2000) + `"}, {"image": "a\nb"}]}}`,
	} {
		o := map[string]any{}
		if err := json.Unmarshal([]byte(text), &o); err != nil {
			t.Fatal(err)
		}
		for _, resource := range usage.Resources() {
			if got := usage.Named(resource, &unstructured.Unstructured{Object: o}); len(got) != 0 {
				t.Errorf("%s %.100s names %q", resource, text, got)
			}
		}
	}
}

func asObject(t *testing.T, o any) *unstructured.Unstructured {
	t.Helper()
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(o)
	if err != nil {
		t.Fatal(err)
	}
	u := &unstructured.Unstructured{Object: fields}
	u.SetNamespace("team")
	return u
}
