// Dex runs the server of Dex on a free port of 127.0.0.1, and prints its URL. Dex's own command needs cgo.
//
//	dex WEB CA < CONFIG
//
// WEB is Dex's directory with templates. The certificate is written to CA. Of CONFIG, only staticClients is read. Every
// visitor is signed in as the user of Dex's mock connector.
package main

import (
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http/httptest"
	"os"

	"github.com/dexidp/dex/server"
	"github.com/dexidp/dex/storage"
	"github.com/dexidp/dex/storage/memory"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"
	"sigs.k8s.io/yaml"
)

func main() {
	if err := start(os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
	select {}
}

func start(web, ca string) error {
	text, err := io.ReadAll(os.Stdin)
	if err != nil {
		return err
	}
	var config struct{ StaticClients []storage.Client }
	if err := yaml.UnmarshalStrict(text, &config); err != nil {
		return err
	}
	logger := logrus.New()
	store := storage.WithStaticClients(memory.New(logger), config.StaticClients)
	store = storage.WithStaticConnectors(store, []storage.Connector{{ID: "mock", Type: "mockCallback"}})
	s := httptest.NewUnstartedServer(nil)
	s.Config.Handler, err = server.NewServer(context.Background(), server.Config{
		Issuer: "https://" + s.Listener.Addr().String(), Storage: store, SkipApprovalScreen: true,
		Web: server.WebConfig{Dir: web}, Logger: logger, PrometheusRegistry: prometheus.NewRegistry(),
	})
	if err != nil {
		return err
	}
	s.StartTLS()
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
	if err := os.WriteFile(ca, certificate, 0o600); err != nil {
		return err
	}
	_, err = fmt.Println(s.URL)
	return err
}
