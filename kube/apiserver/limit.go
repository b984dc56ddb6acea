package apiserver

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/appliance/plain"
)

const (
	bodyMax = 3 << 20 // bytes of a request, as in Kubernetes
	// smallBodyMax is for bodies that need no permission: questions about the user, and the options of a delete.
	smallBodyMax = 16 << 10

	// itemsMax counts the items of all lists. An empty item has two bytes in a body, and hundreds in Go. An image stream
	// of the largest size has about 25,000.
	itemsMax = 50_000
	// fieldsMax limits one mapping, such as the labels. The time for a server-side apply grows with its square.
	fieldsMax = 10_000

	conditionsMax   = 100 // of a selector, because each object is compared with all of them
	managerBytesMax = 128 // as in Kubernetes
	warningMax      = 256 // characters, because a warning is a header
)

// protobufMagic begins a body in Kubernetes' protobuf format. A [runtime.Unknown] follows.
const protobufMagic = "k8s\x00"

// refused returns the answer for a body that is past a limit, or else is not what the format says.
func refused(err error, format string) error {
	if errors.Is(err, plain.ErrLimit) {
		return apierrors.NewRequestEntityTooLargeError(err.Error())
	}
	return apierrors.NewBadRequest(fmt.Sprintf("the body is not %s: %v", format, err))
}

// limitsFor returns the limits of what a body may become, if it may have so many bytes.
func limitsFor(bytesMax int) plain.Limits {
	if bytesMax == smallBodyMax {
		return plain.Limits{Entries: smallBodyMax, AliasBytes: smallBodyMax}
	}
	return plain.Limits{Items: itemsMax, Fields: fieldsMax}
}

// checkBody returns [plain.ErrLimit] if a body would become too large as a value of the type of into. bytesMax is the
// limit with which the body was read.
func checkBody(body []byte, mediaType string, bytesMax int, into runtime.Object) error {
	tally := plain.Tally{Max: limitsFor(bytesMax)}
	switch mediaType {
	case contentJSON:
		return tally.JSON(body)
	case contentYAML:
		return tally.YAML(body)
	case contentProtobuf:
		c := itemCount{fields: map[reflect.Type]map[protowire.Number]reflect.Type{}}
		envelope := bytes.TrimPrefix(body, []byte(protobufMagic))
		return eachField(envelope, func(number protowire.Number, value []byte) error {
			if number != fieldRaw {
				return nil
			}
			return c.message(value, reflect.TypeOf(into))
		})
	}
	return nil
}

// checkPatched returns [plain.ErrLimit] if patches have made a mapping larger than a body may have it. The object may
// have more entries than a body, because its status has all tags of a repository.
func checkPatched(doc []byte) error {
	tally := plain.Tally{Max: plain.Limits{Entries: math.MaxInt, Fields: fieldsMax}}
	return tally.JSON(doc)
}

// Numbers of fields in protobuf.
const (
	fieldRaw          = 2 // the object, in a runtime.Unknown
	fieldMetadata     = 1 // of every object
	fieldOwnName      = 1 // in the metadata
	fieldGenerateName = 2
)

// eachField calls f with the fields of a protobuf message that are strings or messages.
func eachField(message []byte, f func(number protowire.Number, value []byte) error) error {
	for len(message) > 0 {
		number, kind, n := protowire.ConsumeField(message)
		if n < 0 {
			return protowire.ParseError(n)
		}
		if kind == protowire.BytesType {
			_, _, tagBytes := protowire.ConsumeTag(message)
			value, _ := protowire.ConsumeBytes(message[tagBytes:])
			if err := f(number, value); err != nil {
				return err
			}
		}
		message = message[n:]
	}
	return nil
}

// An itemCount counts the items of lists and maps in protobuf.
type itemCount struct {
	items  int
	fields map[reflect.Type]map[protowire.Number]reflect.Type
}

// message counts the items in a value of the type t.
func (c *itemCount) message(value []byte, t reflect.Type) error {
	if t.Kind() == reflect.Map || t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Uint8 {
		if c.items++; c.items > itemsMax {
			return plain.Limitf("there are more list items than the limit of %d", itemsMax)
		}
	}
	if t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return nil
	}
	if c.fields[t] == nil {
		c.fields[t] = numberedFields(t)
	}
	return eachField(value, func(number protowire.Number, inner []byte) error {
		if field := c.fields[t][number]; field != nil {
			return c.message(inner, field)
		}
		return nil
	})
}

// numberedFields returns the types of the fields of a struct, by the numbers in tags like `protobuf:"bytes,1,opt"`.
func numberedFields(t reflect.Type) map[protowire.Number]reflect.Type {
	all := map[protowire.Number]reflect.Type{}
	for f := range t.Fields() {
		_, rest, _ := strings.Cut(f.Tag.Get("protobuf"), ",")
		digits, _, _ := strings.Cut(rest, ",")
		if number, err := strconv.ParseInt(digits, 10, 32); err == nil {
			all[protowire.Number(number)] = f.Type
		}
	}
	return all
}
