package node_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/test/faketime"
)

func TestImportsIntoImageStreamsCountAsPushes(t *testing.T) {
	faketime.Parallel(t)
	far, n := start(t, appliance.Config{Data: t.TempDir()}), start(t, appliance.Config{Data: t.TempDir()})
	small := far.putImage("org/app", "small", []byte("{}"), []byte("layer"))
	large := far.putImage("org/app", "large", []byte("{}"), layer(1, 200_000))
	index := func(tag string, children ...any) {
		entry := `{"mediaType":"` + manifestType + `","digest":%q}`
		far.want(http.StatusCreated, http.MethodPut, "/v2/org/app/manifests/"+tag, ocispec.MediaTypeImageIndex,
			fmt.Appendf(nil, `{"manifests":[`+entry+`,`+entry+`]}`, children...))
	}
	index("mixed", small, large)
	index("fitting", small, small)
	l := newProxy(t, far)
	n.giveLogin(l.host, far.password)
	n.apply("apiVersion: config.openshift.io/v1\nkind: Image\nmetadata: {name: cluster}\nspec: {registrySources: " +
		"{insecureRegistries: ['" + l.host + "']}, allowedRegistriesForImport: [{domainName: '" + l.host + "'}]}\n")
	n.quota("{storage: 100Ki, openshift.io/image-tags: 2}")
	const api = "/apis/image.openshift.io/v1/namespaces/team/"
	tagged := func(tag string) bool {
		status, _ := n.do(http.MethodHead, "/v2/team/app/manifests/"+tag, "", nil)
		return status == http.StatusOK
	}
	imports := func(from, to string, fits bool) {
		t.Helper()
		answer := n.want(http.StatusCreated, http.MethodPost, api+"imagestreamimports", "application/json",
			fmt.Appendf(nil, `{"metadata":{"name":"app"},"spec":{"import":true,"images":[{"to":{"name":%q},
			"from":{"kind":"DockerImage","name":"%s/org/app:%s"},"importPolicy":{"importMode":"PreserveOriginal"}}]}}`,
				to, l.host, from))
		answer = answer[strings.LastIndex(answer, `"images":`):] // without the conditions of other tags
		refused := strings.Contains(answer, `"reason":"Forbidden"`) && strings.Contains(answer, "exceeded quota team")
		if refused == fits || tagged(to) != fits {
			t.Errorf("%s as %s: has the tag: %t; %s", from, to, tagged(to), answer)
		}
	}
	imports("large", "a", false)
	imports("mixed", "b", false)
	if tagged(large.String()) {
		t.Error("a pull has fetched the platform that does not fit")
	}
	imports("small", "c", true)
	imports("fitting", "d", true)
	imports("small", "e", false)

	// The registry imports this tag by itself, as it does on a schedule.
	n.want(http.StatusCreated, http.MethodPut, api+"imagestreamtags/web:v1", "application/json", fmt.Appendf(nil,
		`{"metadata":{"name":"web:v1"},"tag":{"from":{"kind":"DockerImage","name":"%s/org/app:large"}}}`, l.host))
	eventuallySlow(t, "the stream names the quota", func() bool {
		return strings.Contains(n.want(http.StatusOK, http.MethodGet, api+"imagestreams/web", "", nil), "exceeded quota team")
	})
}
