package node_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/tls"
)

// startAt starts a node whose machine shows another time. Its client accepts any certificate.
func startAt(t *testing.T, shown time.Time, cfg appliance.Config) *node {
	t.Helper()
	ahead := time.Until(shown)
	cfg.Data, cfg.TLS = t.TempDir(), config.TLSSelf
	n := start(t, withClock(cfg, func() time.Time { return time.Now().Add(ahead) }))
	over, err := tls.ForeignTransport(nil, true)
	n.noError(err)
	n.url, n.over = "https://"+n.a.Addr().String(), &http.Client{Transport: faketime.Transport(over)}
	return n
}

func TestASiteWithoutAClockServesItsClientsAndFollowsItsCentre(t *testing.T) {
	faketime.Parallel(t)
	centre := startAt(t, time.Now().AddDate(3, 0, 0), appliance.Config{TLSValidity: tls.ValidityMin})
	site := startAt(t, time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC), appliance.Config{})
	status, err := site.client().Status(t.Context())
	site.noError(err)
	if end := status.TLS.Certificates[0].NotAfter; end.Before(time.Now().AddDate(10, 0, 0)) {
		t.Errorf("the certificate of the site ends at %s", end)
	}

	centre.push("team/app", "v1", []byte("content"))
	centre.apply(objectDoc("Rollout", "all", "images: [{repository: team/app}]"))
	centre.apply(objectDoc("Site", "ship", "every: 10s"))
	token, err := centre.client().SiteToken(t.Context(), api.SiteTokenRequest{Site: "ship"})
	centre.noError(err)
	join := api.CentreChange{Action: api.CentreJoin, URL: centre.url, Token: token.Token}
	_, err = site.client().ChangeCentre(t.Context(), join)
	site.noError(err)
	waitFor(t, func() error {
		if status, _ := site.do(http.MethodHead, "/v2/team/app/manifests/v1", "", nil); status != http.StatusOK {
			return fmt.Errorf("status %d: %s", status, site.status())
		}
		return nil
	})
}
