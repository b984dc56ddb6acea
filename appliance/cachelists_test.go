package appliance_test

import (
	"net/http"
	"testing"
)

func TestACacheWithoutAListPassesTheFailureOn(t *testing.T) {
	t.Parallel()
	far, near, l := cache(t, "freshFor: 0s")
	d := far.putImage("org/app", "1", []byte("{}"), []byte("x")).String()
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/"+d, "", nil)
	l.cut.Store(true)
	near.want(http.StatusServiceUnavailable, http.MethodGet, "/v2/plant/org/app/referrers/"+d, "", nil)
	near.want(http.StatusServiceUnavailable, http.MethodGet, "/v2/plant/org/app/tags/list", "", nil)
}
