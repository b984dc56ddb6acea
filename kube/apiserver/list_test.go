package apiserver_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apimachinery/pkg/watch"

	"skerry.dev/skerry/kube/apiserver"
)

const onlyProtobuf = "application/vnd.kubernetes.protobuf"

// listInParts lists three objects: at once in the namespace "whole", and with a late error in "broken".
func listInParts(_ context.Context, namespace string, o apiserver.ListOptions) (runtime.Object, error) {
	list := &corev1.ConfigMapList{ResourceVersion: "7"}
	for _, name := range []string{"a", "b", "c"} {
		if len(list.Items) > 0 && namespace != "whole" {
			if err := o.Part(list.DeepCopy()); err != nil {
				return nil, err
			}
			list.Items = nil
		}
		list.Items = append(list.Items, corev1.ConfigMap{Name: strings.Repeat(name, 50_000)})
	}
	if namespace == "broken" {
		return nil, errors.New("the disk is broken")
	}
	return list, nil
}

func TestAListInPartsIsCompleteOrFails(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(apiserver.Handler(apiserver.Config{
		Log: slog.New(slog.DiscardHandler), User: func(*http.Request) (apiserver.User, error) { return user{}, nil },
		Resources: []apiserver.Resource{{
			Version: "v1", Name: "configmaps", Kind: "ConfigMap", Namespaced: true, List: listInParts,
			New: func() runtime.Object { return new(corev1.ConfigMap) },
			Row: func(runtime.Object) []any { return []any{"cell"} },
			Watch: func(context.Context, string, apiserver.ListOptions) (watch.Interface, error) {
				return watch.NewEmptyWatch(), nil
			},
		}},
	}))
	defer server.Close()

	for _, c := range []struct{ accept, query string }{
		{"application/json", ""},
		{"application/json;as=Table;g=meta.k8s.io;v=v1", ""},
		{"application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1", ""},
		{onlyProtobuf, ""},
		{"application/json", "?watch=1&sendInitialEvents=true"},
	} {
		get := func(namespace string) ([]any, error) {
			return readDocuments(t.Context(), server.URL+"/api/v1/namespaces/"+namespace+"/configmaps"+c.query, c.accept)
		}
		want, err := get("whole")
		if err != nil {
			t.Fatal(err)
		}
		if got, err := get("parts"); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%v: the parts differ from the list: %v", c, err)
		}
		if _, err := get("broken"); err == nil {
			t.Errorf("%v: an error looks like the end", c)
		}
	}
}

// readDocuments returns the decoded content of a response.
func readDocuments(ctx context.Context, url, accept string) (all []any, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", accept)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()

	if accept == onlyProtobuf {
		body, err := io.ReadAll(resp.Body)
		if err != nil {
			return nil, err
		}
		scheme := runtime.NewScheme()
		list, kind, err := protobuf.NewSerializer(scheme, scheme).Decode(body, nil, new(corev1.ConfigMapList))
		return []any{list, kind}, err
	}
	for decoder := json.NewDecoder(resp.Body); ; {
		var one any
		if err := decoder.Decode(&one); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
}
