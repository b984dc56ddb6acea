package api

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/url"

	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
)

// The paths of the OAuth 2 server for oc. The redirect path is only a name: oc reads the code from the URL, and does
// not follow it.
const (
	metadataPath  = "/.well-known/oauth-authorization-server"
	authorizePath = "/oauth/authorize"
	tokenPath     = "/oauth/token"
	redirectPath  = "/oauth/token/implicit"
	logoutPath    = "/apis/oauth.openshift.io/v1/oauthaccesstokens/{token}"
)

// consolePath is the page of the web console that asks whether oc may log in.
const consolePath = "/console/oclogin/"

const (
	// challengingClient is the name by which oc asks for a token with a name and a password.
	challengingClient = "openshift-challenging-client"
	// browserClient is the name by which oc login --web opens a browser.
	browserClient = "openshift-cli-client"
	formMax       = 64 << 10 // bytes of a request for a token
	methodS256    = "S256"
)

// registerOAuth adds the routes by which users log in with oc. With oc login --username, oc shows the name and the
// password once, gets a code, and exchanges the code for a token. With oc login --web, the web console gives the code
// to oc.
func (a *API) registerOAuth(mux *http.ServeMux) {
	for pattern, f := range map[string]func(http.ResponseWriter, *http.Request) error{
		"GET " + metadataPath: a.metadata, "GET " + authorizePath: a.authorize, "POST " + tokenPath: a.exchange,
		"DELETE " + logoutPath: a.logout,
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			err := a.elsewhere()
			if err == nil {
				err = f(w, r)
			}
			if err != nil {
				apiserver.WriteError(w, err)
			}
		})
	}
}

// base returns the URL at which the client reaches this registry.
func (a *API) base(r *http.Request) string {
	at, _ := a.Authority.Address(r)
	return (&url.URL{Scheme: at.Scheme, Host: at.Host}).String()
}

// metadata describes the server (RFC 8414).
func (a *API) metadata(w http.ResponseWriter, r *http.Request) error {
	base := a.base(r)
	return answer(w, http.StatusOK, map[string]any{
		"issuer": base, "authorization_endpoint": base + authorizePath, "token_endpoint": base + tokenPath,
		"response_types_supported": []string{"code"}, "grant_types_supported": []string{"authorization_code"},
		"code_challenge_methods_supported": []string{methodS256},
	})
}

// authorize gives a code to a client that shows a name and a password. The header X-Csrf-Token proves that no web page
// has sent a browser here. Browsers get the page of the console.
func (a *API) authorize(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	if q.Get("client_id") == browserClient && !a.ConsoleOff {
		http.Redirect(w, r, consolePath+"?"+q.Encode(), http.StatusSeeOther)
		return nil
	}
	back := a.base(r) + redirectPath
	switch {
	case q.Get("client_id") != challengingClient, q.Get("response_type") != "code", q.Get("redirect_uri") != back,
		q.Get("code_challenge") == "", q.Get("code_challenge_method") != methodS256:
		return apiserver.Refuse(http.StatusBadRequest, "only oc login with --username or --token works here", 0)
	case r.Header.Get("X-Csrf-Token") == "":
		return apiserver.Refuse(http.StatusBadRequest, "the header X-Csrf-Token is missing; log in with oc login", 0)
	}
	code, err := a.Authority.LoginCode(r, q.Get("code_challenge"))
	if err != nil {
		return refusal(err)
	}
	w.Header().Set("Location", back+"?"+url.Values{"code": {code}}.Encode())
	w.WriteHeader(http.StatusFound)
	return nil
}

// exchange gives the token for a code to the client that has asked for the code.
func (a *API) exchange(w http.ResponseWriter, r *http.Request) error {
	r.Body = http.MaxBytesReader(w, r.Body, formMax)
	token, life, err := a.Authority.Redeem(r.Context(), r.PostFormValue("code"), r.PostFormValue("code_verifier"))
	if err != nil {
		return answer(w, http.StatusBadRequest, map[string]any{
			"error": "invalid_grant", "error_description": "the code is not valid; log in again",
		})
	}
	return answer(w, http.StatusOK, map[string]any{
		"access_token": token, "token_type": "Bearer", "expires_in": int(life.Seconds()),
	})
}

// logout ends the token of oc logout. The client needs no other login, because it has the token.
func (a *API) logout(w http.ResponseWriter, r *http.Request) error {
	switch err := a.Authority.EndToken(r.Context(), r.PathValue("token")); {
	case errors.Is(err, meta.ErrNotFound):
		return apiserver.Refuse(http.StatusNotFound, "the token has expired, or is not from oc login", 0)
	case err != nil:
		a.Log.WarnContext(r.Context(), "sign-out not saved yet", "err", err)
		return apiserver.Refuse(http.StatusServiceUnavailable,
			"the registry cannot save the end of the token now, and tries again; until then the token may still work", 0)
	}
	return answer(w, http.StatusOK, map[string]any{"kind": "Status", "apiVersion": "v1", "status": "Success"})
}

func answer(w http.ResponseWriter, code int, v any) error {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(code)
	return json.NewEncoder(w).Encode(v)
}
