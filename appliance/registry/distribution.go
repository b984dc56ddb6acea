package registry

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/distribution/distribution/v3"
	"github.com/distribution/distribution/v3/configuration"
	"github.com/distribution/distribution/v3/registry/handlers"
	registrymw "github.com/distribution/distribution/v3/registry/middleware/registry"
	"github.com/distribution/distribution/v3/registry/storage/driver"
	_ "github.com/distribution/distribution/v3/registry/storage/driver/inmemory" // NewApp insists on a driver
	"github.com/sirupsen/logrus"
)

// Distribution finds its parts by name in process-wide maps, and logs to the standard logger of logrus. This file is
// the only one that touches them. It registers one name, once. The factory behind it returns the namespace that is in
// the options. It also installs one hook, once, which passes log entries to the logger of the latest App.

// seam is the name under which this package is registered.

const seam = "skerry"

var register = sync.OnceValue(func() error {
	logrus.SetLevel(logrus.ErrorLevel) // this package logs the rest itself, where it is of interest
	logrus.SetOutput(io.Discard)
	logrus.SetFormatter(nopFormatter{})
	logrus.AddHook(logrusHook{})
	return registrymw.Register(seam, fromOptions)
})

// fromOptions returns the namespace that newApp has put into the options.
func fromOptions(_ context.Context, _ distribution.Namespace, _ driver.StorageDriver, options map[string]any) (
	distribution.Namespace, error,
) {
	ns, ok := options["namespace"].(distribution.Namespace)
	if !ok {
		return nil, errors.New("no namespace in options")
	}
	return ns, nil
}

// newApp returns distribution's handler for ns. It returns an error if NewApp panics, as NewApp does on a configuration
// that it refuses.
func newApp(ctx context.Context, ns *namespace, secret string) (app http.Handler, err error) {
	if err := register(); err != nil {
		return nil, fmt.Errorf("register namespace: %w", err)
	}
	hookLog.Store(ns.log)
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("create distribution's app: %v", p)
		}
	}()
	cfg := &configuration.Configuration{
		Storage: configuration.Storage{
			"inmemory":    configuration.Parameters{}, // required, but never used
			"delete":      configuration.Parameters{"enabled": true},
			"maintenance": configuration.Parameters{"uploadpurging": map[any]any{"enabled": false}},
		},
		Middleware: map[string][]configuration.Middleware{
			"registry": {{Name: seam, Options: configuration.Parameters{"namespace": ns}}},
		},
	}
	cfg.Catalog.MaxEntries = pageMax
	cfg.HTTP.Secret = secret
	cfg.HTTP.RelativeURLs = true
	return handlers.NewApp(ctx, cfg), nil
}

// hookLog is the logger that gets the log entries of distribution.
var hookLog atomic.Pointer[slog.Logger]

// A logrusHook is the logrus hook that passes distribution's log entries to hookLog. App logs every answer from 400 up
// as an error, and its causes, too. Only answers from 500 up remain errors.
type logrusHook struct{}

// Levels implements logrus.Hook.
func (logrusHook) Levels() []logrus.Level { return logrus.AllLevels }

// Fire implements logrus.Hook.
func (logrusHook) Fire(e *logrus.Entry) error {
	log := hookLog.Load()
	level := slog.LevelDebug
	status, _ := e.Data["http.response.status"].(int)
	if status >= http.StatusInternalServerError || e.Level < logrus.ErrorLevel {
		level = slog.LevelError
	}
	ctx := e.Context
	if ctx == nil {
		ctx = context.Background() // most logrus entries have no context
	}
	if log.Enabled(ctx, level) {
		log.Log(ctx, level, "distribution", "text", e.Message, "status", status,
			"path", e.Data["http.request.uri"], "err", e.Data["err.detail"])
	}
	return nil
}

// nopFormatter saves logrus the work of formatting entries that are discarded.
type nopFormatter struct{}

// Format implements logrus.Formatter.
func (nopFormatter) Format(*logrus.Entry) ([]byte, error) { return nil, nil }
