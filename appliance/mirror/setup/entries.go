package setup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
)

// defaultCAs is the ConfigMap for CA certificates, unless image.config names another.
const defaultCAs = "upstream-ca"

// edits returns the changes that q asks for, in the order in which they must be stored.
func (s Setup) edits(ctx context.Context, q api.UpstreamSetup, t Target) (all []edit, err error) {
	trusted, err := s.trustedCAs()
	if err != nil {
		return nil, err
	}

	if q.CA != "" {
		all = append(all, setCA(cmp.Or(trusted, defaultCAs), t.host(), q.CA))
	}
	if q.CA != "" && trusted == "" {
		all = append(all, trustDefaultCAs())
	}
	if q.Insecure != nil && *q.Insecure != s.isInsecure(t.host()) {
		all = append(all, setInsecure(t.host(), *q.Insecure))
	}

	var login []edit
	if q.Username != "" || q.Anonymous {
		login = append(login, setLogin(t.host(), q.Username, q.Password))
	}
	if s.sharing(t) != "" { // otherwise another upstream would be alone with the new credentials
		return slices.Concat(all, s.upstreamEdits(ctx, q, t), login), nil
	}
	return slices.Concat(all, login, s.upstreamEdits(ctx, q, t)), nil
}

// upstreamEdits returns the change of the Upstream object, if q needs one.
func (s Setup) upstreamEdits(ctx context.Context, q api.UpstreamSetup, t Target) []edit {
	switches := object{}
	if q.Offline != nil {
		switches["offline"] = *q.Offline
	}
	if q.PlainNames != nil {
		switches["plainNames"] = *q.PlainNames
	}

	stored, _ := s.Objects.Effective().Upstreams.Get(t.Name)
	hasField := stored.Login != nil && *stored.Login
	if (q.Create || !hasField) && s.setsLogin(ctx, q, t) {
		switches["login"] = true
	}
	if q.Anonymous && hasField { // later credentials may be meant for another cache
		switches["login"] = nil
	}

	switch {
	case q.Create:
		return []edit{create(t, q.Replace, switches)}
	case len(switches) > 0:
		return []edit{editSwitches(t, switches)}
	}
	return nil
}

// trustedCAs returns the name of the ConfigMap with the CAs of other registries, or "".
func (s Setup) trustedCAs() (string, error) {
	image, err := s.Objects.Get(kindOf(resource.ImageKind), resource.SingleName)
	if err != nil {
		return "", err
	}
	return resource.TrustedCA(image.Doc)
}

func (s Setup) isInsecure(host string) bool { return s.Objects.Sources().Insecure(anyRepository(host)) }

func setCA(configMap, host, ca string) edit {
	return edit{resource.ConfigMapKind, configMap, func(o object) error {
		ofHost := func(key string, _ any) bool { return naming.IsCAKeyOf(key, host) }
		maps.DeleteFunc(o.part("data"), ofHost)
		maps.DeleteFunc(o.part("binaryData"), ofHost)
		o.part("data")[naming.CAKey(host)] = ca
		return nil
	}}
}

func trustDefaultCAs() edit {
	return edit{resource.ImageKind, resource.SingleName, func(o object) error {
		reference := o.part("spec").part("additionalTrustedCA")
		if name, _ := reference["name"].(string); name != "" && name != defaultCAs {
			return fmt.Errorf("%w: image.config has just got the ConfigMap %s; try again", api.ErrConflict, name)
		}
		reference["name"] = defaultCAs
		return nil
	}}
}

func setInsecure(host string, insecure bool) edit {
	return edit{resource.ImageKind, resource.SingleName, func(o object) error {
		lists := o.part("spec").part("registrySources")
		entries, _ := lists["insecureRegistries"].([]any)
		entries = slices.DeleteFunc(entries, func(entry any) bool { return naming.SameHost(fmt.Sprint(entry), host) })
		if insecure {
			entries = append(entries, host)
		}
		lists["insecureRegistries"] = entries
		sources, err := read(o, resource.ReadSources)
		if err == nil && !insecure && sources.Insecure(anyRepository(host)) {
			return fmt.Errorf("%w: an entry of insecureRegistries covers %s and other registries; "+
				"change it with skerry edit image.config", api.ErrConflict, host)
		}
		return err
	}}
}

func setLogin(host, user, password string) edit {
	return edit{resource.SecretKind, resource.PullSecret, func(o object) error {
		if len(o) == 0 {
			o["type"] = "kubernetes.io/dockerconfigjson"
		}
		data, err := read(o, resource.SecretData)
		if err != nil {
			return err
		}
		if o["data"], err = remote.WithLogin(data, host, user, password); err != nil {
			return fmt.Errorf("%w: correct secret/%s first: %w", api.ErrConflict, resource.PullSecret, err)
		}
		return nil
	}}
}

func create(t Target, replace bool, switches object) edit {
	return edit{resource.UpstreamKind, t.Name, func(o object) error {
		if len(o) > 0 && !replace {
			return fmt.Errorf("%w: upstream/%s already exists; %w", api.ErrConflict, t.Name,
				problem.EditUpstream.For(t.Name))
		}
		clear(o)
		o.part("spec")["registry"] = t.Registry
		maps.Copy(o.part("spec"), switches)
		return nil
	}}
}

func editSwitches(t Target, switches object) edit {
	return edit{resource.UpstreamKind, t.Name, func(o object) error {
		if len(o) == 0 {
			return fmt.Errorf("%w: upstream/%s has just been deleted", api.ErrConflict, t.Name)
		}
		maps.Copy(o.part("spec"), switches)
		return nil
	}}
}
