//go:build kube

package kube

import "fmt"

const limitRange = "apiserver/admission/limitrange"

// prepareProjects creates what the later facts need, so that the server knows it by then.
func (a *imageAPI) prepareProjects() {
	a.bind("editor", "registry-editor")
	a.must("POST", "/api/v1/namespaces/{ns}-other/limitranges", `{"metadata": {"name": "few"}, "spec": {"limits": [
		{"type": "openshift.io/ImageStream", "max": {"openshift.io/image-tags": "1", "openshift.io/images": "2"}}]}}`)
}

func promotionFacts() []fact {
	from := func(kind, name string) string {
		return fmt.Sprintf(`{"metadata": {"name": "prod"},
			"spec": {"tags": [{"name": "v", "from": {"kind": %q, "name": %q}}]}}`, kind, name)
	}
	mapped := func(reference string) string {
		return fmt.Sprintf(`{"metadata": {"name": "prod"}, "tag": "v",
			"image": {"metadata": {"name": "{three}"}, "dockerImageReference": "%s@{three}"}}`, reference)
	}
	const item = "status.tags.0.items."
	return []fact{
		{
			says: "a promoted item has the generation of its source", known: stream, do: "POST imagestreams",
			body: from("ImageStreamTag", "app:v1"), status: 201,
			want: have{item + "0.image": "{two}", item + "0.generation": "1", "spec.tags.0.generation": "1"},
		},
		{
			says: "the next promotion raises both", known: stream, do: "PATCH imagestreams/prod",
			body: from("ImageStreamImage", "app@{one}"), status: 200,
			want: have{item + "0.image": "{one}", item + "0.generation": "2", "spec.tags.0.generation": "2"},
		},
		{
			says: "after a rollback, nothing names the first source", known: "seen", do: "PATCH imagestreams/prod",
			body: from("ImageStreamImage", "prod@{two}"), status: 200,
			want: have{item + "#": "3", item + "0.dockerImageReference": "{registry}/{ns}/prod@{two}"},
		},
		{
			says: "an editor can map any digest", known: "seen", as: "editor", do: "POST imagestreammappings",
			body: mapped("quay.io/some/old"), status: 201,
		},
		{
			says: "that changes no source", known: mapping, do: "GET imagestreams/prod", status: 200,
			want: have{item + "0.image": "{three}", item + "0.generation": "3", "spec.tags.0.generation": "3"},
		},
		{
			says: "the source moves", known: stream, do: "PATCH imagestreams/prod",
			body: from("DockerImage", "new.invalid/app:1"), status: 200,
		},
		{
			says: "and has the same image", known: history, do: "POST imagestreammappings", body: mapped("new.invalid/app"),
			status: 201,
		},
		{
			says: "the item changes in place", known: "seen", do: "GET imagestreams/prod", status: 200,
			want: have{item + "#": "4", item + "0.dockerImageReference": "new.invalid/app@{three}"},
		},
	}
}

// limitFacts are about the stream mine, which has one source and the image {one}.
func limitFacts() []fact {
	const other = "/apis/image.openshift.io/v1/namespaces/{ns}-other/"
	push := func(says, image, tag string, status int) fact {
		return fact{
			says: says, known: limitRange, do: "POST " + other + "imagestreammappings", status: status,
			body: fmt.Sprintf(`{"metadata": {"name": "mine"}, "tag": %q, "image": {%s object}}`, tag, image),
		}
	}
	return []fact{
		push("a pushed tag does not count as a tag", "two", "a", 201),
		push("an image counts once", "one", "b", 201),
		push("a third image is too much", "three", "c", 422),
		{says: "a deleted tag", known: istag, do: "DELETE " + other + "imagestreamtags/mine:a", status: 200},
		push("frees its images at once", "three", "c", 201),
	}
}
