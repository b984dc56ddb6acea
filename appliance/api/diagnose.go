package api

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
)

// A DiagnoseOperator collects the state of the registry for a person who has no access to the registry.
type DiagnoseOperator interface {
	// Diagnose returns a tar.gz with status, settings, metrics and the last log lines of every node, without secrets.
	Diagnose(ctx context.Context) ([]byte, error)
}

const (
	diagnosePath = Prefix + "/diagnose"
	contentGzip  = "application/gzip"
)

// diagnoseRoute returns the route of a [DiagnoseOperator]. Its method is POST, so that the audit log has each request.
func (h *handler) diagnoseRoute() route {
	return h.forAdmins("POST "+diagnosePath, "Collect a support archive from all nodes",
		operation{bodyTypes{content: contentGzip}, h.diagnose})
}

func (h *handler) diagnose(w http.ResponseWriter, r *http.Request, _ string) error {
	archive, err := h.Operator.Diagnose(r.Context())
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", contentGzip)
	w.Header().Set("Content-Length", strconv.Itoa(len(archive)))
	_, _ = w.Write(archive) // this fails only if the client has disconnected
	return nil
}

// Diagnose is [DiagnoseOperator.Diagnose].
func (c *Client) Diagnose(ctx context.Context) ([]byte, error) {
	resp, err := c.send(ctx, http.MethodPost, diagnosePath, nil)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	archive, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, fmt.Errorf("read archive: %w", err)
	}
	return archive, nil
}
