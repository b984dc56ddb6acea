package main

import (
	"fmt"
	"net/url"

	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/admission/plugin/webhook/validating"
	"k8s.io/apiserver/pkg/server"
	"k8s.io/client-go/kubernetes"
)

// addWebhooks applies the cluster's validating webhooks after the other admission checks.
func addWebhooks(config *server.RecommendedConfig, cluster kubernetes.Interface) error {
	webhooks, err := validating.NewValidatingAdmissionWebhook(nil)
	if err != nil {
		return err
	}
	webhooks.SetExternalKubeInformerFactory(config.SharedInformerFactory)
	webhooks.SetExternalKubeClientSet(cluster)
	webhooks.SetAuthorizer(config.Authorization.Authorizer)
	webhooks.SetServiceResolver(noServices{})
	config.AdmissionControl = admission.NewChainHandler(config.AdmissionControl, webhooks)
	return webhooks.ValidateInitialization()
}

// noServices finds no Service of a webhook, so that no name server is asked.
type noServices struct{}

func (noServices) ResolveEndpoint(namespace, name string, _ int32) (*url.URL, error) {
	return nil, fmt.Errorf("service %s/%s not found", namespace, name)
}
