package apiserver

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// list answers with the objects of a namespace. It encodes a long list part by part.
func (r responder) list(namespace string) error {
	o, _, namespace, err := listOptions(r.r.URL.Query(), namespace)
	if err != nil {
		return err
	}

	read := r.res.List
	if r.format.onlyRows() && r.res.ListRows != nil {
		read = r.res.ListRows
	}
	if _, acceptsJSON := choose(r.r, mediaOffer{mediaType: contentJSON}); r.format.protobuf && !acceptsJSON {
		return r.listProtobuf(namespace, o)
	}

	long := &jsonList{responder: r}
	o.Part = long.add
	last, err := read(r.r.Context(), namespace, o)
	if err == nil {
		err = long.end(last)
	}
	if err != nil && long.out != nil {
		r.abort(err)
	}
	return err
}

// abort breaks a response that has begun, so that the client cannot take it for complete (I15).
func (r responder) abort(err error) {
	if ctx := r.r.Context(); ctx.Err() == nil {
		r.Log.WarnContext(ctx, "list of the Kubernetes API interrupted", "path", r.r.URL.Path, "err", err)
	}
	panic(http.ErrAbortHandler)
}

// jsonListEnd ends each list and table, because the items or rows are their last field.
const jsonListEnd = "]}\n"

// A jsonList sends the parts of a list as one document.
type jsonList struct {
	responder
	out       *bufio.Writer // nil until the response has begun
	body      io.Closer
	separator string // before the next item
}

// add sends the items of a part.
func (l *jsonList) add(part runtime.Object) error {
	part, err := l.format.convert(l.res, part)
	if err != nil {
		return err
	}
	items, err := takeItems(part)
	if err != nil {
		return err
	}

	if l.out == nil {
		if err := l.open(part); err != nil {
			return err
		}
	}

	encoder := json.NewEncoder(l.out)
	for _, item := range items {
		_, _ = l.out.WriteString(l.separator) // the next write returns the error
		if err := encoder.Encode(item); err != nil {
			return err
		}
		l.separator = ","
	}
	return nil
}

// open sends an empty list without its end.
func (l *jsonList) open(empty runtime.Object) error {
	text, err := runtime.Encode(l.codec.json, empty)
	if err != nil {
		return err
	}
	head, found := bytes.CutSuffix(text, []byte(jsonListEnd))
	if !found {
		return fmt.Errorf("%T does not end with its items", empty)
	}

	body := l.begin(http.StatusOK, contentJSON, true)
	l.body, l.out = body, bufio.NewWriterSize(body, 32<<10)
	_, err = l.out.Write(head)
	return err
}

// end sends the last part. If that is the entire list, it has the format that the client prefers.
func (l *jsonList) end(last runtime.Object) error {
	if l.out == nil {
		return l.send(http.StatusOK, last)
	}

	if err := l.add(last); err != nil {
		return err
	}
	_, _ = l.out.WriteString(jsonListEnd) // Flush returns the error
	if err := l.out.Flush(); err != nil {
		return err
	}
	return l.body.Close()
}

// takeItems empties a list or a table, and returns its items or rows.
func takeItems(list runtime.Object) (items []any, err error) {
	if table, is := list.(*metav1.Table); is {
		for _, row := range table.Rows {
			items = append(items, row)
		}
		table.Rows = []metav1.TableRow{}
		return items, nil
	}

	err = meta.EachListItem(list, func(item runtime.Object) error {
		items = append(items, item)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return items, meta.SetList(list, nil)
}
