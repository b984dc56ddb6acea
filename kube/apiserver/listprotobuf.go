package apiserver

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
)

// rawField is the tag of [runtime.Unknown.Raw]: field 2, with a length.
const rawField = 2<<3 | 2

// A protobufList collects the parts of a list. It cannot send them, because the length comes first, so it compresses
// them. Concatenated lists are one list in protobuf.
type protobufList struct {
	compressed bytes.Buffer
	writer     *flate.Writer // nil before the first part
	size       uint64
}

// listProtobuf answers a client that accepts only protobuf.
func (r responder) listProtobuf(namespace string, o ListOptions) error {
	var long protobufList
	o.Part = long.add
	last, err := r.res.List(r.r.Context(), namespace, o)
	if err != nil {
		return err
	}
	if long.writer == nil {
		return r.send(http.StatusOK, last)
	}

	if err := long.add(last); err != nil {
		return err
	}
	_ = long.writer.Close() // a buffer never fails

	var envelope runtime.Unknown
	envelope.SetGroupVersionKind(typed(r.res, last).GetObjectKind().GroupVersionKind())
	head, err := envelope.Marshal()
	if err != nil {
		return err
	}
	head = slices.Concat([]byte(protobufMagic), head, binary.AppendUvarint([]byte{rawField}, long.size))

	body := r.begin(http.StatusOK, contentProtobuf, true)
	content := io.MultiReader(bytes.NewReader(head), flate.NewReader(&long.compressed))
	_, _ = io.Copy(body, content) // fails if the client has gone
	_ = body.Close()
	return nil
}

func (l *protobufList) add(part runtime.Object) error {
	message, is := part.(interface{ Marshal() ([]byte, error) })
	if !is {
		return fmt.Errorf("%T has no encoding in protobuf", part)
	}
	encoded, err := message.Marshal()
	if err != nil {
		return err
	}

	if l.writer == nil {
		l.writer, _ = flate.NewWriter(&l.compressed, flate.DefaultCompression) // the level is valid
	}
	l.size += uint64(len(encoded))
	_, err = l.writer.Write(encoded)
	return err
}
