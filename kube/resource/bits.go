package resource

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/plain"
)

// bitsNote is the annotation with the rates that were written with a small b, one PATH=TEXT in each line. It is stored,
// because the stored rate has lost its unit.
const bitsNote = ownPrefix + "rates-as-written"

// rateField is the end of the path of each rate.
const rateField = ".bytesPerSecond"

var bitsForm = lazy.Regexp(`^(.*\d *(?:[kKmMgGtT][iI]?)?)(?:b|[bB]its?)(?:ps|/s)?$`)

// bitsAsBytes converts a rate in bits, such as 2Mb or 2 Mbit/s, to a quantity of bytes. For other texts it returns "".
func bitsAsBytes(text string) string {
	part := bitsForm().FindStringSubmatch(text)
	if part == nil {
		return ""
	}
	bits, err := plain.Size(part[1])
	if err != nil {
		return ""
	}
	return resource.NewQuantity(bits/8, resource.DecimalSI).String()
}

// noteBits sets the [bitsNote] of an object. written has the texts of its rates by their paths. An edit of another
// field keeps the note, because the edited document has both the note and the stored form of the rate.
func noteBits(o metav1.Object, written map[string]string) {
	annotations := o.GetAnnotations()
	for line := range strings.SplitSeq(annotations[bitsNote], "\n") {
		path, text, _ := strings.Cut(line, "=")
		if stored, err := readQuantity(text, path); err == nil && stored == written[path] {
			written[path] = text
		}
	}
	delete(annotations, bitsNote)
	var lines []string
	for _, path := range sortedKeys(written) {
		if bitsAsBytes(written[path]) != "" {
			lines = append(lines, path+"="+written[path])
		}
	}
	if len(lines) == 0 {
		return
	}
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations[bitsNote] = strings.Join(lines, "\n")
	o.SetAnnotations(annotations)
}

// RateWarnings describes the rates of a stored object that were probably meant as bits.
func RateWarnings(doc []byte) (all []string, err error) {
	if !bytes.Contains(doc, []byte(bitsNote)) { // saves decoding thousands of sites
		return nil, nil
	}
	var o metav1.PartialObjectMetadata
	if err := json.Unmarshal(doc, &o); err != nil {
		return nil, fmt.Errorf("read object: %w", err)
	}
	for line := range strings.SplitSeq(o.Annotations[bitsNote], "\n") {
		if path, text, ok := strings.Cut(line, "="); ok {
			all = append(all, fmt.Sprintf("%s: %s is read as bytes, not bits; for %[2]sit/s write %s, or for bytes %sB",
				path, text, bitsAsBytes(text), strings.TrimSuffix(text, "b")))
		}
	}
	return all, nil
}
