package raft

import (
	"reflect"

	hraft "github.com/hashicorp/raft"
)

// untilClosed makes f.Error return hraft.ErrRaftShutdown when closing is closed. It must be called before f.Error.
//
// hashicorp/raft never completes the futures that are in its queues at a shutdown, so their goroutines would leak. Its
// futures have the exported field ShutdownCh for this case, but their types are not exported.
func untilClosed[F hraft.Future](f F, closing chan struct{}) F {
	v := reflect.Indirect(reflect.ValueOf(f))
	if field := v.FieldByName("ShutdownCh"); field.CanSet() { // failed and batched futures have no such field
		field.Set(reflect.ValueOf(closing))
	}
	return f
}
