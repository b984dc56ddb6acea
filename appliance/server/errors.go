package server

import "errors"

var (
	errReadOnly  = errors.New("the registry is in read-only mode")
	errClosing   = errors.New("the registry is shutting down")
	errReopening = errors.New("the registry is reopening")
)
