package server

import (
	"fmt"
	"log/slog"
	"net/http"
	"runtime"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"skerry.dev/skerry/appliance/build"
)

// scrapesMax is the limit for scrapes at a time.
const scrapesMax = 4

// BuildInfo returns a gauge that is always 1. Its labels have the version.
func BuildInfo() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name:        "skerry_build_info",
		Help:        "Always 1; the labels say what runs.",
		ConstLabels: prometheus.Labels{"version": build.Version(), "go_version": runtime.Version()},
	}, func() float64 { return 1 })
}

// Scrapes serves the metrics. If a collector fails, its error is logged and the other metrics are served.
func Scrapes(metrics prometheus.Gatherer, log *slog.Logger) http.Handler {
	return promhttp.HandlerFor(metrics, promhttp.HandlerOpts{
		ErrorLog:            scrapeLog{log},
		ErrorHandling:       promhttp.ContinueOnError,
		EnableOpenMetrics:   true,
		MaxRequestsInFlight: scrapesMax,
	})
}

// A scrapeLog is a logger for promhttp that writes to slog.
type scrapeLog struct{ log *slog.Logger }

// Println implements promhttp.Logger.
func (l scrapeLog) Println(v ...any) {
	l.log.Warn("metrics are incomplete", "err", strings.TrimSpace(fmt.Sprintln(v...)))
}

// ForScrapers returns the handler of the address for scrapers, which has the metrics and the probes.
func (s *Server) ForScrapers(metrics prometheus.Gatherer) http.Handler {
	scrape := Scrapes(metrics, s.Log)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/metrics" {
			scrape.ServeHTTP(w, r)
			return
		}
		s.ServeProbe(w, r)
	})
}
