package resource_test

import (
	"fmt"
	"testing"

	"skerry.dev/skerry/kube/resource"
)

func TestADeletedObjectKeepsOnlyWhatIsUnsafeToReset(t *testing.T) {
	const (
		nodes = `"managementState": "Unmanaged", "replicas": 3, "proxy": {"https": "http://proxy"}, "disableRedirect": true,
			"storage": {"managementState": "Unmanaged", "s3": {"bucket": "images"}}, "nodeSelector": {"disk": "ssd"},
			"tolerations": [{"key": "infra"}], "affinity": {"nodeAffinity": {}},
			"unsupportedConfigOverrides": {"deployment": {"runtimeClassName": "kata"}},
			"topologySpreadConstraints": [
				{"maxSkew": 2, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "ScheduleAnyway"}]`
		profile = `"observedConfig": {"servingInfo": {"minTLSVersion": "VersionTLS13"}}`
		normal  = `, "logLevel": "Normal", "operatorLogLevel": "Normal"`
		jobs    = `, "successfulJobsHistoryLimit": 3, "failedJobsHistoryLimit": 3, "logLevel": "Normal"`
		careful = `"suspend": true, "keepTagRevisions": 9, "keepYoungerThanDuration": "720h", "schedule": "0 0 * * 1-5"`
		never   = `"keepTagRevisions": 3, "keepYoungerThan": 7200000000000, "schedule": "0 0 30 2 *"`
		trust   = `"additionalTrustedCA": {"name": "ours"}, "allowedRegistriesForImport": [{"domainName": "quay.io"}]`
		allowed = `"registrySources": {"allowedRegistries": ["quay.io"]}`
		blocked = `, "registrySources": {"blockedRegistries": ["docker.io"]`
	)
	for _, c := range []struct {
		kind, old, want string
		openshift       bool
	}{
		{kind: "Config", want: nodes + normal, old: nodes + `, "readOnly": true, "defaultRoute": true, "logLevel": "Debug",
			"routes": [{"name": "public"}], "requests": {"read": {"maxRunning": 1}}, ` + profile},
		{kind: "Config", old: profile, want: profile + normal, openshift: true},
		{kind: "ImagePruner", old: careful, want: careful + jobs},
		{kind: "ImagePruner", old: never, want: never + jobs},
		{kind: "ImagePruner", want: `"keepTagRevisions": 3` + jobs, old: `"keepTagRevisions": 0, "schedule": "* * * * *",
			"keepYoungerThanDuration": "1s", "keepYoungerThan": 7200000000000`},
		{kind: "Image", old: allowed + `, "externalRegistryHostnames": ["r.example"]`, want: allowed},
		{kind: "Image", old: trust + blocked + `, "insecureRegistries": ["r.example"]}`, want: trust + blocked + `}`},
	} {
		k, _ := resource.KindOf(c.kind)
		const form = `{"apiVersion": "%s/v1", "kind": %q, "metadata": {"name": "cluster"%s}, "spec": {%s}}`
		got, err := k.AfterDeletion(fmt.Appendf(nil, form, k.Group, k.Name, `, "labels": {"a": "b"}`, c.old), c.openshift)
		if err != nil {
			t.Fatal(err)
		}
		want, err := resource.Decode(fmt.Appendf(nil, form, k.Group, k.Name, "", c.want))
		if err != nil {
			t.Fatal(err)
		}
		if _, changes, err := want.Revise(got, resource.Stamp{}); err != nil || len(changes) > 0 {
			t.Errorf("%s {%s}: wrong fields: %v, %v", c.kind, c.old, changes, err)
		}
	}
}
