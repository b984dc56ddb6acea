package resource

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/plain"
)

var (
	// sizeField, countField and ageField match the paths of sizes, of counts, and of durations that are usually days.
	sizeField  = lazy.Regexp(`(\.storage|[bB]ytes\w*)$`)
	countField = lazy.Regexp(`\.openshift\.io/[\w-]+$`)
	ageField   = lazy.Regexp(`\.(pushedWithin|pulledWithin|staleAfter)$`)
	// fractionForm matches the form in which Kubernetes writes a size of a megabyte or more that is no whole number of
	// bytes. For example, 1.1Gi becomes 1181116006400m.
	fractionForm = lazy.Regexp(`^\d{10,}m$`)
	bitsForm     = lazy.Regexp(`^(.*\d *(?:[kKmMgGtT][iI]?)?)(?:b|[bB]its?)(?:ps|/s)?$`)
)

// wordOf returns a string or a number from JSON as text, and other values as JSON.
func wordOf(value any) string {
	switch v := value.(type) {
	case string:
		return v
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	}
	js, _ := json.Marshal(value) // it came from JSON
	return string(js)
}

// readQuantity returns the value of the field at path in a form of Kubernetes. A size may have all forms of
// [plain.Size], and becomes a whole number of bytes.
func readQuantity(value any, path string) (any, error) {
	if extreme(value) {
		return nil, fmt.Errorf("a quantity is limited to %d characters, and its exponent to 2 digits; "+
			"expected a quantity such as 10Gi or 500", quantityBytesMax)
	}
	text := strings.TrimSpace(wordOf(value))
	q, err := resource.ParseQuantity(text)
	whole := err == nil && !strings.HasSuffix(text, "m") && !strings.Contains(text, ".")
	switch size := sizeField().MatchString(path); {
	case whole:
		return value, nil
	case size && err == nil && fractionForm().MatchString(text) && !strings.HasSuffix(text, "000m"):
		return resource.NewQuantity(q.Value(), resource.BinarySI).String(), nil
	case size && strings.ContainsAny(text, "0123456789"), err != nil && strings.HasSuffix(path, ".memory"):
		if number, is := strings.CutSuffix(text, "m"); is { // a flag takes it for megabytes
			return nil, fmt.Errorf("%q: in Kubernetes, m means a thousandth of a byte; write %sM or %[2]sMi", text, number)
		}
		if err := checkNoBits(text, path); err != nil {
			return nil, err
		}

		n, err := plain.Size(text)
		format := resource.DecimalSI
		if strings.ContainsAny(text, "iI") {
			format = resource.BinarySI
		}
		return resource.NewQuantity(n, format).String(), err
	case err != nil:
		return nil, fmt.Errorf("%q: expected a quantity, such as 10Gi or 500", text)
	case countField().MatchString(path) && (strings.HasSuffix(text, "m") || strings.HasSuffix(text, ".000")):
		return nil, fmt.Errorf("%q: expected an integer, such as 500", text)
	}
	return value, nil
}

// checkNoBits returns an error for a rate that may be meant as bits, such as 2Mb or 2 Mbit/s.
func checkNoBits(text, path string) error {
	part := bitsForm().FindStringSubmatch(text)
	if part == nil || !strings.HasSuffix(path, ".bytesPerSecond") {
		return nil
	}
	n, err := plain.Size(part[1])
	if err != nil {
		return err
	}

	return fmt.Errorf("%q: expected bytes per second, not bits; write %s for this many bits, or %sB for bytes",
		text, resource.NewQuantity(n/8, resource.DecimalSI), strings.NewReplacer("m", "M", "g", "G").Replace(part[1]))
}

// readDuration returns the value of the field at path in the form of Kubernetes. It may have all forms of
// [plain.Duration].
func readDuration(value any, path string) (any, error) {
	text := wordOf(value)
	if ageField().MatchString(path) {
		d, err := plain.Age(text)
		return d.String(), err
	}

	if d, err := time.ParseDuration(text); err == nil { // the validation of the kind reports a negative one
		return d.String(), nil
	}
	d, err := plain.Duration(text)
	return d.String(), err
}
