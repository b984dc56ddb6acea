package apiserver

import (
	"bytes"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
)

// A Shared object is one that many watches send. It must not change. It is encoded once for each format.
type Shared struct {
	runtime.Object
	encoded sync.Map // from an encodingKey to a function that returns its bytes
}

// An encodingKey is what the bytes of an event with a certain object depend on.
type encodingKey struct {
	kind    watch.EventType
	format  responseFormat
	columns bool // of a table
}

// encode returns an event as the client gets it. columns is true for the first table of a watch.
func (r responder) encode(e watch.Event, columns bool) ([]byte, error) {
	s, is := e.Object.(*Shared)
	if !is {
		return r.encodeNow(e, columns)
	}
	e.Object = s.Object
	once := sync.OnceValues(func() ([]byte, error) { return r.encodeNow(e, columns) })
	known, _ := s.encoded.LoadOrStore(encodingKey{e.Type, r.format, columns}, once)
	return known.(func() ([]byte, error))() //nolint:forcetypeassert // the map has nothing else
}

func (r responder) encodeNow(e watch.Event, columns bool) ([]byte, error) {
	obj, err := r.format.convert(r.res, e.Object)
	if err != nil {
		return nil, err
	}
	if t, is := obj.(*metav1.Table); is {
		if e.Type == watch.Bookmark {
			t.Rows = []metav1.TableRow{}
		}
		if !columns {
			t.ColumnDefinitions = nil
		}
	}
	var b bytes.Buffer
	err = r.codec.json.Encode(&metav1.WatchEvent{Type: string(e.Type), Object: runtime.RawExtension{Object: obj}}, &b)
	return b.Bytes(), err
}
