package resource

import (
	"cmp"
	"fmt"
	"slices"

	configv1 "github.com/openshift/api/config/v1"
)

// A TLSProfile is spec.observedConfig.servingInfo of a Config. The zero value means that the Config has no profile.
type TLSProfile struct {
	MinTLSVersion string   `json:"minTLSVersion"` // such as VersionTLS12
	CipherSuites  []string `json:"cipherSuites"`  // IANA names
}

// OnlyTLS13 reports whether the profile refuses TLS 1.2.
func (t TLSProfile) OnlyTLS13() bool { return t.MinTLSVersion == string(configv1.VersionTLS13) }

// Equal reports whether two profiles have the same version and the same list of suites.
func (t TLSProfile) Equal(other TLSProfile) bool {
	return t.MinTLSVersion == other.MinTLSVersion && slices.Equal(t.CipherSuites, other.CipherSuites)
}

// tlsVersions returns the values of minTLSVersion.
func tlsVersions() []string {
	return []string{"", "VersionTLS10", "VersionTLS11", "VersionTLS12", "VersionTLS13"}
}

// ObservedTLSProfile returns the profile in spec.observedConfig of a Config. It accepts OpenSSL's names of suites, too.
func ObservedTLSProfile(observedConfig []byte) (TLSProfile, error) {
	var observed struct {
		ServingInfo TLSProfile `json:"servingInfo"`
	}
	if len(observedConfig) == 0 {
		return TLSProfile{}, nil
	}
	if err := Unmarshal(observedConfig, &observed); err != nil {
		return TLSProfile{}, err
	}
	for i, name := range observed.ServingInfo.CipherSuites {
		observed.ServingInfo.CipherSuites[i] = cmp.Or(ianaSuite(name), name)
	}
	return observed.ServingInfo, nil
}

func validateTLSProfile(observedConfig []byte, p *problems) {
	const path = "spec.observedConfig.servingInfo"
	t, err := ObservedTLSProfile(observedConfig)
	if err != nil {
		p.add(path, "expected minTLSVersion with a name such as VersionTLS12, and cipherSuites with a list of names")
	}
	oneOf(p, path+".minTLSVersion", t.MinTLSVersion, tlsVersions()...)
}

// ClusterTLSProfile returns the profile that spec.tlsSecurityProfile of OpenShift's APIServer object stands for. nil
// means Intermediate. It returns an error for a type or a version that this version does not know.
func ClusterTLSProfile(of *configv1.TLSSecurityProfile) (TLSProfile, error) {
	spec := configv1.TLSProfiles[configv1.TLSProfileIntermediateType]
	switch {
	case of == nil || of.Type == "":
	case of.Type != configv1.TLSProfileCustomType:
		if spec = configv1.TLSProfiles[of.Type]; spec == nil {
			return TLSProfile{}, fmt.Errorf("type %.100q is unknown: update Skerry, or use the type Custom", of.Type)
		}
	case of.Custom != nil:
		spec = &of.Custom.TLSProfileSpec
	}
	t := TLSProfile{MinTLSVersion: string(spec.MinTLSVersion)}
	if !slices.Contains(tlsVersions(), t.MinTLSVersion) {
		return TLSProfile{}, fmt.Errorf("minTLSVersion %.100q is unknown: update Skerry", t.MinTLSVersion)
	}
	for _, name := range spec.Ciphers {
		if iana := ianaSuite(name); iana != "" {
			t.CipherSuites = append(t.CipherSuites, iana)
		}
	}
	if len(t.CipherSuites) == 0 { // an empty list would allow all suites
		t.CipherSuites = slices.Clone(spec.Ciphers)
	}
	return t, nil
}

// ianaSuite returns the IANA name of a cipher suite that has its OpenSSL name or its IANA name. It returns "" for
// suites that programs in Go do not have, such as those with DHE.
func ianaSuite(name string) string {
	for openSSL, iana := range map[string]string{
		"TLS_AES_128_GCM_SHA256":        "TLS_AES_128_GCM_SHA256",
		"TLS_AES_256_GCM_SHA384":        "TLS_AES_256_GCM_SHA384",
		"TLS_CHACHA20_POLY1305_SHA256":  "TLS_CHACHA20_POLY1305_SHA256",
		"ECDHE-ECDSA-AES128-GCM-SHA256": "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
		"ECDHE-RSA-AES128-GCM-SHA256":   "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
		"ECDHE-ECDSA-AES256-GCM-SHA384": "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
		"ECDHE-RSA-AES256-GCM-SHA384":   "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
		"ECDHE-ECDSA-CHACHA20-POLY1305": "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
		"ECDHE-RSA-CHACHA20-POLY1305":   "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
		"ECDHE-ECDSA-AES128-SHA256":     "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256",
		"ECDHE-RSA-AES128-SHA256":       "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
		"ECDHE-ECDSA-AES128-SHA":        "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
		"ECDHE-RSA-AES128-SHA":          "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
		"ECDHE-ECDSA-AES256-SHA":        "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
		"ECDHE-RSA-AES256-SHA":          "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
		"AES128-GCM-SHA256":             "TLS_RSA_WITH_AES_128_GCM_SHA256",
		"AES256-GCM-SHA384":             "TLS_RSA_WITH_AES_256_GCM_SHA384",
		"AES128-SHA256":                 "TLS_RSA_WITH_AES_128_CBC_SHA256",
		"AES128-SHA":                    "TLS_RSA_WITH_AES_128_CBC_SHA",
		"AES256-SHA":                    "TLS_RSA_WITH_AES_256_CBC_SHA",
		"DES-CBC3-SHA":                  "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
	} {
		if name == openSSL || name == iana {
			return iana
		}
	}
	return ""
}
