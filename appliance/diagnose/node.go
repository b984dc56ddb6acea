package diagnose

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const (
	// problemsFile has a line for each file that a node lacks, or one line if the whole node is missing.
	problemsFile = "problems.txt"
	// stacksMax limits the text about the goroutines, in bytes. All goroutines stop while it is written.
	stacksMax = 4 << 20
)

// A Source answers about one node. It is a part of [api.Operator].
type Source interface {
	Status(ctx context.Context) (api.Status, error)
	Members(ctx context.Context) ([]api.Member, error)
	DiskUsage(ctx context.Context, v api.Viewer) (api.DiskUsage, error)
	Objects(ctx context.Context, kind string) ([][]byte, error)
}

// A nodeReport collects the files of one node.
type nodeReport struct {
	redactor
	files    []archiveFile
	problems bytes.Buffer
}

// newNodeReport returns a report with the files that only the process can give. store may be nil.
func newNodeReport(p config.Process, store *meta.Store) *nodeReport {
	r := &nodeReport{redactor: newRedactor(append(webhookURLs(store), p.Secrets...))}
	r.add("settings.txt", p.Settings, nil)
	if len(p.Log) > 0 {
		r.add("log.txt", p.Log, nil)
	}
	return r
}

// add adds a file, or the error that prevents it.
func (r *nodeReport) add(name string, text []byte, err error) {
	if err != nil {
		fmt.Fprintf(&r.problems, "%s: %s\n", name, oneLine(err))
	}
	if len(text) > 0 {
		r.files = append(r.files, archiveFile{name, r.redact(text)})
	}
}

// addJSON adds a file with v in JSON.
func (r *nodeReport) addJSON(name string, v any, err error) {
	if err != nil {
		r.add(name, nil, err)
		return
	}
	text, err := json.MarshalIndent(v, "", "  ")
	r.add(name, append(text, '\n'), err)
}

// addObjects adds the configuration objects. The function must hide their secret values.
func (r *nodeReport) addObjects(objects func(kind string) ([][]byte, error)) {
	var all bytes.Buffer
	var errs []error
	for _, k := range resource.Kinds() {
		docs, err := objects(k.Name)
		errs = append(errs, err)
		for _, doc := range docs {
			text, err := resource.YAML(doc)
			errs = append(errs, err)
			all.WriteString("---\n")
			all.Write(text)
		}
	}
	r.add("objects.yaml", all.Bytes(), errors.Join(errs...))
}

// pack returns the report as an archive.
func (r *nodeReport) pack() ([]byte, error) {
	files := r.files
	if r.problems.Len() > 0 {
		files = append(files, archiveFile{problemsFile, r.redact(r.problems.Bytes())})
	}
	return pack(files, time.Now())
}

// Node returns an archive with the files of this node. It hides secrets.
func (c *Collector) Node(ctx context.Context) ([]byte, error) {
	objects := func(kind string) ([][]byte, error) { return c.Source.Objects(ctx, kind) }
	r := newNodeReport(c.process(), c.Meta)
	status, err := c.Source.Status(ctx)
	r.addJSON("status.json", status, err)
	if err == nil {
		r.addJSON("certificates.json", status.TLS, nil)
	}
	r.add("ca.crt", c.CA(), nil)
	disk, err := c.Source.DiskUsage(ctx, api.Viewer{Admin: true})
	r.addJSON("disk.json", disk, err)
	members, err := c.Source.Members(ctx)
	r.addJSON("members.json", members, err)
	r.addObjects(objects)
	metrics, err := metricsText(c.Metrics)
	r.add("metrics.txt", metrics, err)
	stacks := make([]byte, stacksMax)
	r.add("goroutines.txt", stacks[:runtime.Stack(stacks, true)], nil)
	return r.pack()
}

// process returns what the program around the node knows.
func (c *Collector) process() config.Process {
	if c.Process == nil {
		return config.Process{}
	}
	return c.Process()
}

// metricsText returns the metrics in the text format of Prometheus. If some of them fail, it also returns the others.
func metricsText(from prometheus.Gatherer) ([]byte, error) {
	var b bytes.Buffer
	families, err := from.Gather()
	errs := []error{err}
	for _, f := range families {
		_, err := expfmt.MetricFamilyToText(&b, f)
		errs = append(errs, err)
	}
	return b.Bytes(), errors.Join(errs...)
}
