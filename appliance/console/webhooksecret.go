package console

import (
	"cmp"
	"encoding/json"
	"net/http"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
)

// The fields for the secret that signs the events of a webhook.
const (
	signingField = "signing"
	sealedField  = "signing-sealed"
)

// A signingInput is the field for the signing secret. No page shows the secret. After a preview or an error, the form
// carries it encrypted, so that it is not lost.
type signingInput struct{ Sealed string }

func (pr *pageRequest) signingInput() *signingInput {
	secret, err := pr.signingSecret()
	if err != nil || secret == "" {
		return &signingInput{}
	}
	return &signingInput{pr.Authority.Seal(sealedField, []byte(secret))}
}

// signingSecret returns the secret that was typed into the form, or "".
func (pr *pageRequest) signingSecret() (string, error) {
	typed, sealed := pr.r.PostForm.Get(signingField), pr.r.PostForm.Get(sealedField)
	if typed != "" || sealed == "" {
		return typed, nil
	}
	secret, err := pr.Authority.Unseal(sealedField, sealed)
	if err != nil {
		return "", errForm
	}
	return string(secret), nil
}

// applyWebhook is like [pageRequest.applyOrCreate], but first stores the signing secret of the form if the webhook is
// valid.
func (pr *pageRequest) applyWebhook(q api.ApplyRequest, create bool) (a api.Applied, err error) {
	defer func() { a.Warnings = withWebhookFields(a.Warnings...) }()

	secret, err := pr.signingSecret()
	if err != nil {
		return api.Applied{}, err
	}
	if secret == "" {
		return pr.applyOrCreate(q, create)
	}
	a, err = pr.applyOrCreate(api.ApplyRequest{Document: q.Document, DryRun: true}, create)
	if err != nil {
		return a, err
	}
	hook, err := resource.ReadWebhook(a.Document)
	if err != nil {
		return a, err
	}
	name := cmp.Or(hook.SecretName, "webhook-"+hook.Name)
	if q.Document, err = overlay(q.Document, webhookKind().fields, map[string]string{"secret": name}); err != nil {
		return a, err
	}
	if err := pr.storeSigningSecret(name, secret, q.DryRun); err != nil {
		return a, err
	}
	if !q.DryRun {
		pr.noteSaved("The Secret " + name + " has the new signing secret.")
	}

	a, err = pr.applyOrCreate(q, create)
	a.Changes = append(a.Changes, resource.Change{Path: "signing secret", To: "a new value"})
	if a.Result == "unchanged" {
		a.Result = "configured"
	}
	return a, err
}

// storeSigningSecret sets the signing key of a Secret. It creates the Secret, or keeps its other keys.
func (pr *pageRequest) storeSigningSecret(name, secret string, dryRun bool) error {
	kind, _ := resource.KindOf(resource.SecretKind) // this kind always exists
	stored, err := pr.apiClient().Object(pr.r.Context(), kind, name)
	if refused, is := refusal(err); is && refused.Code == http.StatusNotFound {
		stored, err = json.Marshal(map[string]any{
			"apiVersion": kind.APIVersion(), "kind": kind.Name, "metadata": map[string]string{"name": name},
		})
	}
	if err != nil {
		return err
	}
	text, err := resource.YAML(stored)
	if err != nil {
		return err
	}
	key := objectField{name: signingField, path: "stringData " + resource.SigningKey}
	doc, err := overlay(string(text), []objectField{key}, map[string]string{key.name: secret})
	if err != nil {
		return err
	}
	would, err := pr.apiClient().ApplyObject(pr.r.Context(), api.ApplyRequest{Document: doc, DryRun: true})
	if taken := api.CheckNamesakes(would); taken != nil {
		return &api.Failure{Code: http.StatusConflict, Message: taken.Error()} // so that the form shows it
	}
	if err != nil || dryRun {
		return err
	}
	_, err = pr.apiClient().ApplyObject(pr.r.Context(), api.ApplyRequest{Document: doc})
	return err
}
