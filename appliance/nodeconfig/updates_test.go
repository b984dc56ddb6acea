package nodeconfig_test

import (
	"encoding/pem"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
)

func TestAClusterIsPointedToTheUpdateService(t *testing.T) {
	certificate := func(name string) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte(name)}))
	}
	ours, theirs := certificate("ours"), certificate("theirs")
	const (
		upstream = `oc patch clusterversion version --type merge -p '{"spec": {"upstream": ` +
			`"https://r.test:5000/api/upgrades_info/graph"}}'`
		proxy, byHand, printed = "oc patch proxy", "also add the CA", "name: user-ca-bundle"
		both                   = "dGhlaXJz -----END CERTIFICATE----- -----BEGIN CERTIFICATE----- b3Vycw=="
	)
	type updates = nodeconfig.Updates
	for name, c := range map[string]struct {
		updates updates
		want    string
	}{
		"off":            {updates{}, ""},
		"not connected":  {updates{On: true}, upstream + proxy + byHand},
		"trusts nothing": {updates{On: true, Known: true}, upstream + proxy + printed},
		"trusts others": {
			updates{On: true, Known: true, ProxyCA: theirs, UserCA: theirs}, upstream + printed + both,
		},
		"without a line end": {
			updates{On: true, Known: true, UserCA: strings.TrimSpace(theirs)}, upstream + proxy + printed + both,
		},
		"only the machines trust": {updates{On: true, Known: true, UserCA: theirs + ours}, upstream + proxy},
		"another ConfigMap":       {updates{On: true, Known: true, ProxyCA: theirs}, upstream + byHand},
		"trusts already":          {updates{On: true, Known: true, ProxyCA: theirs + ours}, upstream},
	} {
		site := nodeconfig.Site{Endpoints: []nodeconfig.Endpoint{{Host: "r.test:5000"}}, CA: []byte(ours), Updates: c.updates}
		p := site.Plan(nodeconfig.OpenShift)
		all := strings.Join(append(p.Notes, strings.Fields(string(p.Files[0].Content))...), " ")
		for _, part := range []string{upstream, proxy, byHand, printed, both} {
			if strings.Contains(all, part) != strings.Contains(c.want, part) {
				t.Errorf("%s: wrong about %q: %s", name, part, all)
			}
		}
	}
}
