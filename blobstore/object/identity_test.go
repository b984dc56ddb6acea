package object_test

import (
	cryptotls "crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/blobstore/blobstoretest"
	"skerry.dev/skerry/blobstore/object"
	"skerry.dev/skerry/blobstore/object/backend"
	"skerry.dev/skerry/tls/tlstest"
)

const (
	podToken = "the pod's token"
	roleARN  = "arn:aws:iam::1:role/r"
)

// clouds returns the services that the identities of OpenShift use, by their hosts. The answers follow the references
// of AWS STS, of the Microsoft identity platform, and of Azure's Resource Manager.
func clouds() map[string]http.HandlerFunc {
	bucket := &s3{objects: map[string][]byte{}, parts: map[string]map[int][]byte{}, keys: map[string]string{}}
	container := &azure{blobs: map[string][]byte{}, blocks: map[string]map[string][]byte{}}
	const blobs = "https://storage.azure.com/"
	only := func(login string, h http.HandlerFunc) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if !strings.Contains(r.Header.Get("Authorization"), login) {
				fail(w, http.StatusForbidden, "AuthorizationFailed")
				return
			}
			h(w, r)
		}
	}
	return map[string]http.HandlerFunc{
		"sts.eu-west-1.amazonaws.com": assumeRole,
		"s3.test":                     only("Credential=assumed/", bucket.ServeHTTP),
		"login.microsoftonline.com":   logIn,
		"login.microsoftonline.us":    logIn,
		"management.azure.com":        only("Bearer login.microsoftonline.com https://management.azure.com/", listKeys),
		"by-key.test":                 only("SharedKey account:", container.ServeHTTP),
		"by-token.test":               only("Bearer login.microsoftonline.com "+blobs, container.ServeHTTP),
		"government.test":             only("Bearer login.microsoftonline.us "+blobs, container.ServeHTTP),
	}
}

func assumeRole(w http.ResponseWriter, r *http.Request) {
	if r.FormValue("WebIdentityToken") != podToken || r.FormValue("RoleArn") != roleARN {
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, `<ErrorResponse><Error><Code>AccessDenied</Code><Message>no</Message></Error></ErrorResponse>`)
		return
	}
	fmt.Fprint(w, `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>`+
		`<AccessKeyId>assumed</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>`+
		`<Expiration>2100-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleWithWebIdentityResult>`+
		`</AssumeRoleWithWebIdentityResponse>`)
}

// logIn gives out tokens that name their issuer and their scope.
func logIn(w http.ResponseWriter, r *http.Request) {
	at := "https://" + r.Host + "/tenant"
	switch {
	case strings.HasSuffix(r.URL.Path, "/instance"):
		fmt.Fprintf(w, `{"tenant_discovery_endpoint": %q}`, at+"/v2.0/.well-known/openid-configuration")
	case strings.HasSuffix(r.URL.Path, "/openid-configuration"):
		fmt.Fprintf(w, `{"authorization_endpoint": %q, "token_endpoint": %q, "issuer": %q}`,
			at+"/oauth2/v2.0/authorize", at+"/oauth2/v2.0/token", at+"/v2.0")
	case r.FormValue("client_id") == "client" &&
		(r.FormValue("client_secret") == "secret" || r.FormValue("client_assertion") == podToken):
		fmt.Fprintf(w, `{"access_token": %q, "token_type": "Bearer", "expires_in": 3600}`, r.Host+" "+r.FormValue("scope"))
	default:
		w.WriteHeader(http.StatusUnauthorized)
		fmt.Fprint(w, `{"error": "invalid_client", "error_description": "AADSTS7000215: Invalid\r\nclient."}`)
	}
}

func listKeys(w http.ResponseWriter, r *http.Request) {
	const path = "/subscriptions/s/resourceGroups/g/providers/Microsoft.Storage/storageAccounts/account/listKeys"
	if r.Method != http.MethodPost || r.URL.Path != path {
		fail(w, http.StatusNotFound, "ResourceGroupNotFound")
		return
	}
	fmt.Fprint(w, `{"keys": [{"keyName": "key1", "value": "a2V5", "permissions": "FULL"}]}`)
}

// divert makes all requests of this process end at services, on the loopback interface. A request for another host
// fails the test. Go reads proxies and authorities only once, so the process must not have used them yet.
func divert(t *testing.T, services map[string]http.HandlerFunc) {
	t.Helper()
	var template x509.Certificate
	for host := range services {
		template.DNSNames = append(template.DNSNames, host)
	}
	pair := tlstest.SelfSigned(t, template)
	all := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		services[r.Host](w, r)
	}))
	all.TLS = &cryptotls.Config{Certificates: []cryptotls.Certificate{pair.TLS()}}
	all.StartTLS()
	t.Cleanup(all.Close)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect || services[r.URL.Hostname()] == nil {
			t.Errorf("unexpected request for %s", r.Host)
			w.WriteHeader(http.StatusForbidden)
		} else if err := tunnel(w, r, all.Listener.Addr().String()); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(proxy.Close)
	t.Setenv("SSL_CERT_FILE", fileWith(t, pair.CertPEM))
	t.Setenv("HTTP_PROXY", proxy.URL)
	t.Setenv("HTTPS_PROXY", proxy.URL)
	r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "https://s3.test", nil)
	if to, err := http.ProxyFromEnvironment(r); err != nil || to == nil {
		t.Fatalf("the proxy is not in use: %v", err)
	}
}

// tunnel answers a CONNECT request with a connection to address.
func tunnel(w http.ResponseWriter, r *http.Request, address string) error {
	server, err := new(net.Dialer).DialContext(r.Context(), "tcp", address)
	if err != nil {
		return err
	}
	defer server.Close()
	client, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return err
	}
	defer client.Close()
	fmt.Fprint(client, "HTTP/1.1 200 OK\r\n\r\n")
	go func() { _, _ = io.Copy(server, client) }() // ends when client is closed
	_, _ = io.Copy(client, server)                 // the client notices an error
	return nil
}

func fileWith(t *testing.T, content []byte) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestIdentitiesOfOpenShiftReachTheirBuckets(t *testing.T) {
	if os.Getenv("SKERRY_TEST_ALONE") == "" { // for divert
		self := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		self.Env = []string{"SKERRY_TEST_ALONE=1", "TMPDIR=" + t.TempDir(), "GOCOVERDIR=" + t.TempDir()}
		if out, err := self.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	divert(t, clouds())
	t.Setenv("AZURE_CLIENT_SECRET", "of the machine")
	type id = backend.Identity
	onS3 := func(region string, i id) backend.Settings {
		return backend.Settings{Kind: "s3", Bucket: "b", Region: region, Endpoint: "https://s3.test", Identity: i}
	}
	onAzure := func(host, realm string, i id) backend.Settings {
		i.Name, i.Tenant = "client", "tenant"+i.Tenant
		return backend.Settings{
			Kind: "azure", Account: "account", Bucket: "c", Endpoint: "https://" + host + "/account", Realm: realm, Identity: i,
		}
	}
	token, wrong := fileWith(t, []byte(podToken)), fileWith(t, []byte("wrong"))
	for name, s := range map[string]backend.Settings{
		"role":                   onS3("eu-west-1", id{Name: roleARN, TokenFile: token}),
		"token":                  onAzure("by-token.test", "", id{TokenFile: token}),
		"token in another cloud": onAzure("government.test", "core.usgovcloudapi.net", id{TokenFile: token}),
		"secret":                 onAzure("by-key.test", "", id{Secret: "secret", Subscription: "s", ResourceGroup: "g"}),
		"secret without a group": onAzure("by-token.test", "", id{Secret: "secret"}),
	} {
		t.Run(name, func(t *testing.T) { keepsBlobs(t, s) })
	}
	for want, s := range map[string]backend.Settings{
		"assume the role: AccessDenied (403)":    onS3("eu-west-1", id{Name: roleARN, TokenFile: wrong}),
		"mount a token of the service account":   onS3("eu-west-1", id{Name: roleARN, TokenFile: token + ".none"}),
		"a role needs a region of AWS":           onS3("eusc-a.test/", id{Name: roleARN, TokenFile: token}),
		"log in: AADSTS7000215: Invalid client.": onAzure("by-token.test", "", id{TokenFile: wrong}),
		`tenant "tenant?"`:                       onAzure("by-token.test", "", id{TokenFile: token, Tenant: "?"}),
		"log in: AADSTS7000215": onAzure("by-key.test", "",
			id{Secret: "wrong", Subscription: "s", ResourceGroup: "g"}),
		"list the keys of the storage account: ResourceGroupNotFound": onAzure("by-key.test", "",
			id{Secret: "secret", Subscription: "s", ResourceGroup: "wrong"}),
	} {
		err := object.Reach(t.Context(), object.Config{Settings: s, RequestTimeout: time.Minute})
		if !errors.Is(err, blobstore.ErrRefused) || !strings.Contains(err.Error(), want) {
			t.Errorf("Reach: %v, want a refusal with %q", err, want)
		}
	}
	if os.Getenv("AZURE_CLIENT_SECRET") != "of the machine" || os.Getenv("AZURE_CLIENT_ID") != "" {
		t.Error("the environment has changed")
	}
}

// keepsBlobs fails unless a store with the settings writes, reads, lists and removes blobs, and signs addresses.
func keepsBlobs(t *testing.T, settings backend.Settings) {
	t.Helper()
	s, err := object.Open(t.Context(), object.Config{
		Settings: settings, Staging: blobstore.Config{Dir: t.TempDir(), Reserve: -1},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	s.Claim("test", true)
	for _, size := range []int{1000, 9 << 20} {
		data := blobstoretest.Noise(size)
		blobstoretest.MustHold(t, s, blobstoretest.Push(t, s, data), data)
	}
	for info, err := range s.All(t.Context()) {
		if err == nil {
			signsEarly(t, s, info.Digest)
			_, err = s.Remove(t.Context(), info.Digest, func() (bool, error) { return false, nil })
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// signsEarly fails unless the store signs an address for d that Azure would accept from a clock that is minutes fast.
func signsEarly(t *testing.T, s *object.Store, d digest.Digest) {
	t.Helper()
	to, err := s.Redirect(httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil), d)
	if err != nil {
		t.Fatal(err)
	}
	u, err := url.Parse(to)
	if err != nil || u.RawQuery == "" {
		t.Fatalf("sent to %q: %v", to, err)
	}
	for _, name := range []string{"st", "skt"} { // the starts of the address, and of the key of an identity
		if start, err := time.Parse(time.RFC3339, u.Query().Get(name)); err == nil && time.Since(start) < 10*time.Minute {
			t.Errorf("%s begins at %s", to, start)
		}
	}
}
