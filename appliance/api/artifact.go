package api

import (
	"cmp"
	"path"
	"strings"

	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/meta"
)

// These are the kinds of artifacts. The kind of an SBOM may be followed by its format, as in "SBOM (SPDX)".
const (
	KindSignature   = "signature"
	KindAttestation = "attestation"
	KindSBOM        = "SBOM"
	KindChart       = "Helm chart"
	KindBundle      = "Sigstore bundle" // a signature or an attestation whose content cannot be read
)

// ArtifactKind returns the common name of an artifact, or "" if it has none. Each argument may be empty.
func ArtifactKind(tag meta.Tag, artifactType string, annotations map[string]string) string {
	if trust.Attests(annotations) { // cosign 3 gives signatures and attestations the same type
		return KindAttestation
	}
	if tag.AttachedTo() != "" {
		artifactType += ".cosign.artifact" + path.Ext(string(tag))
	}
	for _, known := range []struct{ part, kind string }{
		{"helm", KindChart},
		{"spdx", KindSBOM + " (SPDX)"},
		{"cyclonedx", KindSBOM + " (CycloneDX)"},
		{"sbom", KindSBOM},
		{"syft", KindSBOM},
		{"in-toto", KindAttestation},
		{"dsse", KindAttestation},
		{"attestation", KindAttestation},
		{"cosign.artifact.att", KindAttestation},
		{"cosign.artifact.sig", KindSignature},
		{"simplesigning", KindSignature},
		{"sigstore", KindSignature},
		{"notary", KindSignature},
		{"signature", KindSignature},
	} {
		if strings.Contains(artifactType, known.part) {
			return known.kind
		}
	}
	return ""
}

// ArtifactLabel returns what a list shows for an artifact: its kind, or else its shortened type.
func ArtifactLabel(kind string, tag meta.Tag, artifactType string) string {
	short := strings.TrimPrefix(strings.TrimPrefix(artifactType, "application/"), "vnd.")
	return cmp.Or(kind, ArtifactKind(tag, artifactType, nil), short)
}
