package nodeconfig

import (
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// signatureMapBytesMax limits the data of one ConfigMap. oc apply repeats an object in an annotation, which may have
// 256 KiB.
const signatureMapBytesMax = 200_000

// signatureMaps returns the ConfigMaps from which the Cluster Version Operator reads the GPG signatures of releases. It
// finds them by their label, and checks each signature with its own keys.
func (s Site) signatureMaps() (all []object) {
	signatures := map[string][]string{}
	for _, r := range s.Releases {
		for _, signature := range r.Signatures {
			signatures[r.Digest] = append(signatures[r.Digest], base64.StdEncoding.EncodeToString(signature))
		}
	}
	room := 0
	for _, d := range slices.Sorted(maps.Keys(signatures)) {
		for i, text := range slices.Compact(slices.Sorted(slices.Values(signatures[d]))) {
			key := fmt.Sprintf("%s-%d", strings.Replace(d, ":", "-", 1), i+1)
			if room < len(key)+len(text) {
				all = append(all, signatureMap(len(all)+1))
				room = signatureMapBytesMax
			}
			all[len(all)-1].BinaryData[key] = text
			room = room - len(key) - len(text)
		}
	}
	return all
}

// signatureMap returns an empty ConfigMap for signatures. The first has the number 1.
func signatureMap(number int) object {
	o := newObject("v1", "ConfigMap", "openshift-config-managed", "skerry-release-signatures")
	if number > 1 {
		o.Metadata.Name += fmt.Sprint("-", number)
	}
	o.Metadata.Labels = map[string]string{"release.openshift.io/verification-signatures": ""}
	o.BinaryData = map[string]string{}
	return o
}
