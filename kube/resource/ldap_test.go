package resource_test

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/kube/resource"
)

const ldapHead = "apiVersion: skerry.dev/v1\nkind: LDAPIdentityProvider\nmetadata: {name: corp}\n"

func TestTheOAuthOfAClusterBecomesDirectories(t *testing.T) {
	t.Parallel()
	parts, err := resource.ObjectsToApply([]byte(`apiVersion: config.openshift.io/v1
kind: OAuth
metadata: {name: cluster, resourceVersion: "7"}
spec:
  identityProviders:
  - name: Corp_AD
    mappingMethod: claim
    type: LDAP
    ldap:
      attributes: {id: [dn], email: [mail], name: [cn], preferredUsername: [uid]}
      bindDN: ""
      bindPassword: {name: ""}
      ca: {name: ca-config-map}
      insecure: false
      url: "ldaps://a.test/ou=Head Office,dc=acme?uid,cn?one?(cn=a%20b) ldap://[::1]"
  - {name: file, type: HTPasswd, htpasswd: {fileData: {name: users}}}
  - {name: few, type: LDAP, mappingMethod: lookup, ldap: {url: "ldaps://a.test"}}
---
apiVersion: v1
kind: Secret
metadata: {name: ldap-secret, namespace: openshift-config}
stringData: {bindPassword: x}
`))
	if err != nil || len(parts) != 4 {
		t.Fatalf("%d parts, %v", len(parts), err)
	}
	got, err := resource.ReadLDAP(store(t, string(parts[0].Text)))
	want := resource.LDAP{
		Servers: []string{"ldaps://a.test:636", "ldap://[::1]:389"},
		Base:    "ou=Head Office,dc=acme", Attribute: "uid", Filter: "(cn=a b)", OneLevel: true,
		Name: "corp-ad", UID: got.UID, CAName: "ca-config-map", IDs: []string{}, Usernames: []string{"uid"},
		CheckEvery: 10 * time.Minute, KeepLogins: 720 * time.Hour,
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v\nwant %+v", got, err, want)
	}
	for i, want := range []string{"", "skerry user import", "remove mappingMethod", ""} {
		if note, is := parts[i].OtherLogin(); is != (want != "") || !strings.Contains(note, want) {
			t.Errorf("part %d: %q, want %q", i, note, want)
		}
	}
	if secret := store(t, string(parts[3].Text)); !strings.Contains(string(secret), resource.SecretNamespace) {
		t.Errorf("the Secret is stored as %s", secret)
	}
}

func TestAWrongDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	for spec, want := range map[string]string{
		`{}`:                                              "spec.url",
		`{url: "a.test"}`:                                 "expected a URL",
		`{url: "ldaps://a.test:0"}`:                       "expected a port",
		`{url: "ldaps://a.test?uid"}`:                     "expected a URL",
		`{url: "ldaps://me:pw@a.test"}`:                   "must not contain credentials",
		`{url: "ldaps://a.test/dc=a?(uid=*)"}`:            "the order is",
		`{url: "ldaps://a.test/dc=a?uid?base"}`:           "expected sub or one",
		`{url: "ldaps://a.test/dc=a ldaps://b/dc=b"}`:     "another search",
		`{url: "ldaps://a.test", insecure: true}`:         "spec.insecure",
		`{url: "ldaps://a.test", bindDN: me}`:             "spec.bindPassword.name",
		`{url: "ldaps://a.test", domains: ["dc=a"]}`:      "spec.domains",
		`{url: "ldaps://a.test", keepLogins: 721h}`:       "spec.keepLogins",
		`{url: "ldaps://a.test", checkEvery: 0s}`:         "spec.checkEvery",
		`{url: "ldaps://a.test", attributes: {id: [a)]}}`: "spec.attributes.id[0]",
	} {
		if _, err := resource.Decode([]byte(ldapHead + "spec: " + spec)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", spec, err, want)
		}
	}
	system := strings.Replace(ldapHead, "corp", "system", 1) + `spec: {url: "ldaps://a.test"}`
	if _, err := resource.Decode([]byte(system)); err == nil {
		t.Error("a directory can be called system")
	}
}
